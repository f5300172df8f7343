# Hospitals fail at random, independently or country by country, with the same probability per hospital. How often
# does a coalition of twelve halt or fork? Theory enumerates all sets of faulty hospitals, independently of the
# simulated attack.
study: random-liars
description: Probability of a halt or a fork under random faults, independent or country by country.
fidelity: protocol
seed: 42

scenario:
  hospitals:
    [aachen, berlin, cologne, leuven, liege, mons, lille, lyon, paris, delft, leiden, utrecht]
  tags:
    country:
      germany: [aachen, berlin, cologne]
      belgium: [leuven, liege, mons]
      france: [lille, lyon, paris]
      netherlands: [delft, leiden, utrecht]
  rounds: 1
  time_limit: 1 min
  protocol: {name: pbft}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 25 ms, deviation: 8 ms}

sweep:
  trust:
    flat:
      protocol.rule: two-thirds
    two-level:
      protocol.rule: quorum-sets
      protocol.quorum_sets:
        default:
          threshold: 3
          inner_sets:
            - {threshold: 2, validators: [country=germany]}
            - {threshold: 2, validators: [country=belgium]}
            - {threshold: 2, validators: [country=france]}
            - {threshold: 2, validators: [country=netherlands]}
  fault:
    silent: {faulty.fault: {kind: silence}, question.of: termination}
    two-faced: {faulty.fault: {kind: split}, question.of: agreement}
  together:
    alone: {}
    by country: {faulty.by: country}
  chance:
    "5 %": {faulty.chance: 5 %}
    "10 %": {faulty.chance: 10 %}
    "20 %": {faulty.chance: 20 %}
    "30 %": {faulty.chance: 30 %}

faulty:
  fault: {kind: silence}      # each fault sets its own

question: {kind: rate}
replications: 60
batch: 20

# Independent faults are tolerated more often. Two-level quorum sets help against random crashes and are much
# weaker against equivocation. If whole countries fail, both forms behave the same.
expect:
  - rates: theory
  - where: {trust: two-level, fault: silent, together: alone, chance: "20 %"}
    more_than: {where: {trust: flat}}
  - where: {trust: two-level, fault: two-faced, together: alone, chance: "20 %"}
    less_than: {where: {trust: flat}}
