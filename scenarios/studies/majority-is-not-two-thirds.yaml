# In a coalition of odd size, two majorities may share only one hospital. If it equivocates, they decide
# differently. Two-thirds quorums trade liveness for safety: fewer unresponsive hospitals halt them.
study: majority-is-not-two-thirds
description: Fault thresholds of simple-majority and two-thirds quorums.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {name: majority}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  protocol.rule: [majority, two-thirds]
  hospitals: [5, 7, 9, 15, 31]
  adversary:
    two-faced:
      faulty.fault: {kind: split}
      faulty.count: theory      # zero, and both sides of the threshold
      question.of: agreement
    silent:
      faulty.fault: {kind: silence}
      question.of: termination

faulty:
  fault: {kind: split}        # each adversary sets its own

question:
  kind: threshold

replications: 60
replications_where:
  - {where: {adversary: silent, hospitals: [5, 7, 9, 15]}, count: 300}
batch: 4

expect:
  - thresholds: theory
  - thresholds: {where: {protocol.rule: majority, adversary: two-faced}, located: 0}
  - thresholds: {where: {protocol.rule: two-thirds, adversary: two-faced}, at_least: 1}
  - thresholds: {where: {protocol.rule: majority, adversary: silent}, at_least: 2}
