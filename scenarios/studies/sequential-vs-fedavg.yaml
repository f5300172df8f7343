# Sequential training and federated averaging, scored on the same test set T. The baselines train locally and on
# pooled data, for all rounds.
study: sequential-vs-fedavg
description: Test accuracy by number of rounds, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {epochs: 1, learning_rate: 0.03}
  validation: {epsilon_global: 10 %, epsilon_local: 40 %}      # G and L are small
  signature: Ed25519

sweep:
  training.scheme: [sequential, fedavg]
  rounds: [1, 2, 5, 10, 20]

question: {kind: mean, of: test_score, against: {training.scheme: sequential}}
replications: 24
batch: 12

# Averaging trains five times as much per round, and is ahead after the first.
expect:
  - {where: {rounds: 20}, of: test_gain, at_least: 2 %, based_on: interval}
  - {where: {rounds: 20}, more_than: {where: {rounds: 1}}, by: 5 %, based_on: interval}
  - {where: {rounds: 1, training.scheme: fedavg}, more_than: {where: {training.scheme: sequential}}, based_on: interval}
