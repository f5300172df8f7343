# Label skew: the smaller alpha, the more of a hospital's patients belong to one class.
study: non-iid
description: Test accuracy with label-skewed data, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  data:
    source: low-dose
    redraw: true
    partition: dirichlet
    alpha: 1.0
    global_fraction: 5 %
    test_fraction: 30 %
    local_fraction: 15 %
    prepare: {scale: false}
  model: {kind: logistic}
  validation: {epsilon_global: 10 %, epsilon_local: 40 %}      # G and L are small
  signature: Ed25519

sweep:
  data.alpha: [0.1, 0.3, 1, 10, 100]
  training.scheme: [sequential, fedavg]

question: {kind: mean, of: test_score, against: {data.alpha: 100}}
replications: 24
batch: 12

# Skew costs the coalition little, and a single hospital more: the gain grows with it.
expect:
  - {of: test_gain, at_least: 2 %, based_on: interval}
  - {where: {training.scheme: fedavg, data.alpha: 0.1}, of: test_gain, more_than: {where: {data.alpha: 100}}, based_on: interval}
