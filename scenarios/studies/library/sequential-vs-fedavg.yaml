# Hospitals train one model in turn, or train in parallel and average their updates.
study: sequential-vs-fedavg
description: Test accuracy by number of rounds, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {epochs: 1, learning_rate: 0.03}
  signature: Ed25519

sweep:
  training.scheme: [sequential, fedavg]
  rounds: [1, 2, 5, 10, 20]

question: {kind: mean, of: test_score}
replications: 24
batch: 12

expect:
  - {where: {rounds: 20}, more_than: {where: {rounds: 1}}, by: 10 %, based_on: interval}
