# Each hospital requires more than two thirds of all. Three adversaries attack one property each. Equivocating
# hospitals that control the network cause a fork, unresponsive ones a halt, and those that always reject block a
# good candidate. Theory: a quorum has q = floor(2n/3) + 1 members; 2q - n hospitals can fork, and n - q + 1 can
# halt. The two numbers are equal for n = 3f + 1; otherwise a fork takes more.
study: two-thirds
description: Fault thresholds for agreement, termination and decision correctness with two-thirds quorums, n = 4 to 64.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  protocol.name: [majority, pbft, scp]
  hospitals: [4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 16, 31, 64]
  adversary:
    two-faced:
      question.adversaries: [split, guided, twins, equivocation]
      question.turns: 8         # further attacks find less than the guided search, which stays whole
      faulty.count: theory      # zero, and both sides of the threshold
      question.of: agreement
    silent:
      faulty: {fault: {kind: silence}, count: theory, placement: leaders}
      question.of: termination
      question.spare_timeouts: 8
      network.gst: 7 s          # under a silent leader, the first message leaves at 5 s
      network.before_gst: {latency: {distribution: lognormal, mean: 500 ms, deviation: 500 ms}}
    silent at random:
      faulty: {fault: {kind: silence}, count: theory, placement: random}
      question.of: termination
      question.spare_timeouts: 8
    naysayers:
      faulty: {fault: {kind: bias, verdict: reject}, count: theory}
      question.of: judgement

faulty:
  count: all
  fault: {kind: silence}      # each adversary sets its own

question:
  kind: threshold
  confidence: 95 %

replications: 300
replications_where:
  - {where: {hospitals: [31, 64]}, count: 60}
batch: 4

expect:
  - thresholds: theory
