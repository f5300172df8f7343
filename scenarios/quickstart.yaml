# Five hospitals take turns to train one model. Every update is signed with ML-DSA and carries a zero-knowledge
# proof of its norm. From round 4 on, hospital-5 flips the sign of its update and enlarges it. That update is
# within the bound, so its proof is valid; the others reject the model because it fails on the shared set G.
scenario: quickstart
description: Five hospitals take turns to train, and reject the poisoned models of hospital-5.
seed: 42
rounds: 10
hospitals: 5

protocol:
  name: scp              # federated Byzantine agreement: each hospital declares whom it trusts,
  rule: two-thirds       # here more than two thirds of all

data:
  source: breast-cancer  # 569 patients of the Wisconsin diagnostic data, split over the hospitals
  partition: iid

model: {kind: mlp, hidden: [16]}

training:
  scheme: sequential     # the leader of a round trains the model on its own patients
  epochs: 5
  batch_size: 16
  learning_rate: 0.1

proof:
  norm_bound: 10         # ten times the longest honest update; `--set proof=none` runs without proofs
  optional: true         # settings that rule out proofs, such as another kind of model, drop them

validation:
  epsilon_global: 3 %    # tolerated drop in score on G, the set that all hospitals know
  epsilon_local: 20 %    # tolerated drop on L, a hospital's own few patients

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, from_round: 4, factor: 20}
