# Label skew: the smaller alpha, the more one class dominates at each hospital.
study: non-iid
description: Test accuracy with label-skewed data, for sequential training and federated averaging.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, partition: dirichlet, alpha: 1.0, prepare: {scale: false}}
  model: {kind: logistic}
  signature: Ed25519

sweep:
  data.alpha: [0.3, 1, 3, 10, 100]
  training.scheme: [sequential, fedavg]

question: {kind: mean, of: test_score}
replications: 24
batch: 12

expect:
  - {where: {training.scheme: fedavg}, of: test_gain, at_least: 0 %, based_on: interval}
