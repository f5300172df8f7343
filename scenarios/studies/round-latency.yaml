# Time until the last hospital has decided. PBFT takes three phases and the majority vote one; SCP nominates and
# then runs ballots. On worldwide links distance matters more than size. Agreement is measured alone, and with the
# validation before it. The normal delays are those of an independent simulator (csienslab/BFT-Simulator), which
# measures PBFT alone until more than two thirds have decided: 789 to 798 ms for 16 nodes, 799 to 804 ms for 64.
study: round-latency
description: Median time to decision by size, protocol and network, with and without validation.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 5 min
  protocol: {rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited

sweep:
  protocol.name: [majority, pbft, scp]
  links:
    city:
      network.latency: {distribution: lognormal, mean: 5 ms, deviation: 2 ms}
    europe:
      network.regions: {preset: europe}
    world:
      network.regions: {preset: world}
    N(250, 50) ms:
      network.latency: {distribution: normal, mean: 250 ms, deviation: 50 ms}
  agreement:
    alone: {verdicts.asked: false}
    after verdicts: {verdicts.asked: true}
  hospitals: [4, 7, 10, 16, 31, 64]

question:
  kind: quantile
  of: latency_us
  quantile: 50 %

replications: 50
replications_where:
  - {where: {hospitals: 64}, count: 20}
batch: 10

expect:
  - {where: {links: city}, less_than: {where: {links: world}}, based_on: interval}
  - {where: {protocol.name: majority}, less_than: {where: {protocol.name: pbft}}}
  - {where: {agreement: alone}, less_than: {where: {agreement: after verdicts}}, based_on: interval}
  # The other simulator's figures, and 1 % to either side.
  - where: {protocol.name: pbft, links: "N(250, 50) ms", agreement: alone, hospitals: 16}
    of: two_thirds_us
    at_least: 781 ms
    at_most: 806 ms
  - where: {protocol.name: pbft, links: "N(250, 50) ms", agreement: alone, hospitals: 64}
    of: two_thirds_us
    at_least: 791 ms
    at_most: 812 ms
