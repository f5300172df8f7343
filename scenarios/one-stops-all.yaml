# With plain averaging, one sign-flipping hospital makes every candidate fail and cannot be identified. Here each
# update is checked before aggregation, and every hospital repeats the aggregation. A hospital whose updates all
# others refuse is quarantined.
scenario: one-stops-all
description: One of seven hospitals submits sign-flipped updates; per-update filtering removes them and quarantines it.
seed: 42
rounds: 15
hospitals: 7

data:
  source: breast-cancer
  test_fraction: 20 %

model: {kind: logistic}

training: {scheme: fedavg, epochs: 2}

admission: {times_median: 3, class_loss: 0.05}
combination: {rules: [clip, nearest-neighbour-mixing, trimmed-mean], declared_faulty: 1}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, from_round: 3, factor: 20}
