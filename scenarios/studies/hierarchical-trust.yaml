# Twelve hospitals in four countries require two of three hospitals in three countries, or more than two thirds of
# all. Four targeted crashes halt either form; the two-level sets tolerate more random crashes. Two Byzantine
# hospitals in different countries split the two-level sets, and six are needed for the flat ones.
study: hierarchical-trust
description: Fault tolerance of two-level and flat quorum sets under targeted crashes, random crashes and equivocation.
fidelity: protocol
seed: 42

scenario:
  hospitals:
    [aachen, berlin, cologne, leuven, liege, mons, lille, lyon, paris, delft, leiden, utrecht]
  rounds: 1
  time_limit: 1 min
  protocol: {name: scp, rule: two-thirds}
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
            - {threshold: 2, validators: [aachen, berlin, cologne]}
            - {threshold: 2, validators: [leuven, liege, mons]}
            - {threshold: 2, validators: [lille, lyon, paris]}
            - {threshold: 2, validators: [delft, leiden, utrecht]}
  faults:
    targeted:
      faulty.placement: targeted
    random:
      faulty.placement: random
    two-faced:
      faulty.fault: {kind: split}
      question.of: agreement

faulty:
  count: {from: 0, to: 8}
  fault: {kind: silence}

question:
  kind: threshold
  of: termination
  search: every
  level: 75 %             # of the placements that a coalition must survive

replications: 100
batch: 10

expect:
  - thresholds: theory
  - thresholds: {where: {faults: targeted}, located: 3}
  - thresholds: {where: {trust: two-level, faults: random}, located: 4}
  - thresholds: {where: {trust: two-level, faults: two-faced}, located: 1}
  - thresholds: {where: {trust: flat, faults: two-faced}, located: 5}
