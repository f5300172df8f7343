# Hospitals see different patients. The smaller alpha, the more a hospital has of one class alone.
study: non-iid
description: Test accuracy with label-skewed data, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  data: {partition: dirichlet, alpha: 1.0}
  signature: Ed25519

sweep:
  data.alpha: [0.3, 1, 3, 10, 100]
  training.scheme: [sequential, fedavg]

question: {kind: mean, of: test_score}
replications: 8
batch: 8

# After ten rounds, non-IID data make no difference in this task. Before that, a sequentially trained model
# follows the last hospital, and oscillates more as the skew grows.
expect:
  - {at_least: 95 %}
  - where: {training.scheme: fedavg, data.alpha: 0.3}
    of: mean_score
    more_than: {where: {training.scheme: sequential}}
    by: 1 %
  - where: {training.scheme: sequential, data.alpha: 0.3}
    of: mean_score
    less_than: {where: {data.alpha: 100}}
    by: 1 %
