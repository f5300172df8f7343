# Sequential training and federated averaging, scored on the same test set T. The baselines train locally and on
# pooled data, for as long as one hospital trains in the coalition.
study: sequential-vs-fedavg
description: Test accuracy by number of rounds, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  hospitals: 5
  training: {epochs: 1, learning_rate: 0.03}
  signature: Ed25519

sweep:
  training.scheme: [sequential, fedavg]
  rounds: [1, 2, 5, 10, 20]

question: {kind: mean, of: test_score}
replications: 12
batch: 12

# With IID data both schemes reach the same score; averaging trains five times as much per round.
expect:
  - {where: {rounds: 20}, at_least: 91 %, at_most: 98 %}
  - where: {rounds: 20}
    more_than: {where: {rounds: 1}}
    by: 10 %
    based_on: interval
