# A static attacker chooses its hospitals in advance; an adaptive one first learns who will lead. SCP's nomination
# priorities are public once the previous slot is decided, and PBFT's rotation is always public. How much latency
# does this knowledge add? Both attackers silence hospitals within the fault threshold.
study: adaptive
description: Extra latency if an attacker silences hospitals after the leaders are drawn, not before.
fidelity: protocol
seed: 42

scenario:
  hospitals: 16
  rounds: 1
  time_limit: 10 min
  protocol: {rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  protocol.name: [pbft, scp]
  chosen:
    beforehand: {faulty.placement: random}
    after a look: {faulty.placement: leaders}

faulty:
  count: {from: 1, to: 5}
  fault: {kind: silence}

question: {kind: difference, of: latency_us, against: {chosen: beforehand}}
replications: 40
batch: 20

expect:
  - {where: {chosen: after a look}, at_least: 100 ms, based_on: interval}
  - where: {chosen: after a look, protocol.name: pbft, faulty: 5}
    more_than: {where: {protocol.name: scp}}
    based_on: interval
