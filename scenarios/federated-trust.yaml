# Nobody dictates whom a hospital trusts. Four university hospitals trust each other. Two regional hospitals each need
# their neighbour and three of the universities, and a clinic follows the universities alone. Their quorums still
# intersect, so all keep one ledger, and they go on when the clinic falls silent: nobody depends on it.
# `tclearn quorums federated-trust` finds who can halt or split this coalition.
scenario: federated-trust
description: Each hospital chooses whom it trusts; all agree on one ledger, even when the clinic falls silent.
seed: 42
rounds: 6
hospitals: [brussels, ghent, leuven, liege, bruges, mons, clinic]

protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default: {threshold: 3, validators: [brussels, ghent, leuven, liege]}
    bruges:
      threshold: 2
      validators: [mons]
      inner_sets: [{threshold: 3, validators: [brussels, ghent, leuven, liege]}]
    mons:
      threshold: 2
      validators: [bruges]
      inner_sets: [{threshold: 3, validators: [brussels, ghent, leuven, liege]}]

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: silence, hospital: clinic, from_round: 3}
