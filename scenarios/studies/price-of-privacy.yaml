# Differential privacy protects each training row (`record`), or a whole hospital. Each hospital adds all of its own
# noise, and five hospitals are too few to average it away. The baselines train without noise.
study: price-of-privacy
description: Test accuracy by epsilon, for record-level and hospital-level differential privacy.
fidelity: learning
seed: 42

scenario:
  rounds: 5
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, learning_rate: 0.3}
  validation: {epsilon_global: 50 %, epsilon_local: 50 %}    # noise alone refuses nothing
  privacy: {level: record, epsilon: 8, delta: 0.0005649717514124294}    # 0.1 / 177 rows
  signature: Ed25519

sweep:
  privacy.level: [record, hospital]
  privacy.epsilon: [0.5, 1, 2, 4, 8, 50]

question: {kind: mean, of: test_score}
replications: 24
batch: 12

expect:
  - {where: {privacy.level: record, privacy.epsilon: 8}, more_than: {where: {privacy.level: hospital}}, based_on: interval}
