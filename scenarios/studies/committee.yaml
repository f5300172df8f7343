# A committee is drawn at random from a thousand hospitals. Some are Byzantine and control the network. Which size
# makes a fork unlikely? Theory: the number of Byzantine members is hypergeometric, and 2q - n of them can fork,
# with q = floor(2n/3) + 1.
study: committee
description: How often a randomly drawn committee forks, by its size and the share of Byzantine hospitals.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {name: pbft, rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  hospitals: [4, 7, 10, 16, 31]
  liars:
    "10 %": {faulty.chance: 10 %}
    "20 %": {faulty.chance: 20 %}
    "30 %": {faulty.chance: 30 %}

faulty:
  population: 1000
  fault: {kind: split}

question: {kind: rate, of: agreement}
replications: 100
replications_where:
  - {where: {hospitals: 31}, count: 40}
batch: 20

# Near a third no size helps much; at a tenth sixteen are enough.
expect:
  - rates: theory
  - {where: {liars: "10 %", hospitals: [16, 31]}, at_least: 97 %}
  - {where: {liars: "30 %"}, at_most: 95 %}
