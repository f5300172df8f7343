# The leader runs twice under one key and proposes two candidates, without control over the network. Random delays
# decide which vote arrives first. This forks some slots with simple-majority quorums, and none with two-thirds
# quorums.
study: weak-network
description: How often an equivocating leader forks a slot without control over the network.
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
  hospitals: [5, 7, 9]

faulty:
  count: [1]
  fault: {kind: twin}
  placement: first            # the leader

question: {kind: rate, of: agreement, is: violated}
replications: 600
batch: 100

expect:
  - {where: {protocol.rule: majority}, at_least: 1 %, based_on: interval}
  - {where: {protocol.rule: two-thirds}, at_most: 0 %}
