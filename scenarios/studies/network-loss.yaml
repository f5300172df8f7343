# The transport does not resend lost messages; hospitals periodically retransmit their latest statements. How
# often do all decide in time? That depends on the retransmission interval and on the time limit, so both are
# axes. PBFT needs the most consecutive deliveries and is the first to be late.
study: network-loss
description: How often all hospitals decide in time when messages are lost, by protocol and retransmission interval.
fidelity: protocol
seed: 42

scenario:
  hospitals: 10
  rounds: 1
  protocol: {rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
    retransmit: never

sweep:
  protocol.name: [majority, pbft, scp]
  agreement:
    alone: {verdicts.asked: false}
    after verdicts: {verdicts.asked: true}
  said again after:
    500 ms: {protocol.catch_up: 500 ms}
    2 s: {protocol.catch_up: 2 s}
  time_limit: [10 s, 1 min]
  network.loss: [10 %, 20 %, 30 %, 40 %, 50 %]

question:
  kind: rate
  of: termination
  interval: clopper-pearson

replications: 100
batch: 20

expect:
  - {where: {network.loss: [10 %, 20 %]}, at_least: 95 %}
  - {where: {time_limit: 1 min}, at_least: 95 %}
  - {where: {said again after: 500 ms}, at_least: 95 %}
  - where: {protocol.name: pbft, said again after: 2 s, time_limit: 10 s, network.loss: 40 %}
    less_than: {where: {protocol.name: [majority, scp]}}
    based_on: interval
