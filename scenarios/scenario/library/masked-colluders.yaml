# hospital-3 hides another update than it proved, and hospital-5 says the same false thing of the mask that
# they share: nobody contradicts anybody. Each time some pairs of authors are drawn, and show their seed.
# Sooner or later it is theirs, which convicts both, and the other five learn on: with this seed the
# fourth time, with others at once or in none of these rounds.
scenario: masked-colluders
description: Two hospitals corrupt masked sums and cover for each other; a random spot check of seeds identifies both.
seed: 2
rounds: 8
hospitals: 7

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking

faults:
  - {kind: poison, hospital: last-4, attack: scaling, factor: 50, forges: true}
  - {kind: collude, hospitals: [last-4, last-2]}

expect: {learning: violated}
