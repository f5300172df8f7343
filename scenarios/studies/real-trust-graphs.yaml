# Random faults in a real network: Stellar's core since 2020, where a quorum is five of seven organisations with
# two of three nodes each. To study another network, import its list of nodes:
#
#     tclearn quorums nodes.json --scenario mine.yaml
#     tclearn study real-trust-graphs --set base=mine.yaml
#
# Theory enumerates all sets of faulty nodes. Each counted fork occurred in a run of SCP, with its culprits.
study: real-trust-graphs
description: Probability of a halt or a fork in Stellar's core network if nodes or organisations fail at random.
fidelity: protocol
seed: 42

base: trust/seven-organisations.yaml
scenario:
  time_limit: 1 min
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited

sweep:
  fault:
    silent: {faulty.fault: {kind: silence}, question.of: termination}
    two-faced: {faulty.fault: {kind: split}, question.of: agreement}
  together:
    alone: {}
    by organisation: {faulty.by: organisation}
  chance:
    "2 %": {faulty.chance: 2 %}
    "10 %": {faulty.chance: 10 %}
    "25 %": {faulty.chance: 25 %}

faulty:
  fault: {kind: silence}      # each fault sets its own

question: {kind: rate}
replications: 20
batch: 5

# Crashes are tolerated well, but three Byzantine nodes in three organisations can fork the network.
expect:
  - rates: theory
  - {of: accountability, at_least: 100 %}
  - where: {fault: two-faced, together: alone, chance: "10 %"}
    less_than: {where: {together: by organisation}}
