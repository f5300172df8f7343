# Does a coalition learn a better dosing policy than a single hospital? A policy is scored by the expected outcome
# for held-out patients: tumour control without harm. With non-IID data, a single hospital learns to treat only
# its own type of patient.
study: dose-planning
description: Expected outcome of a dosing policy learned jointly, locally and from pooled data.
fidelity: learning
seed: 42

scenario:
  rounds: 15
  hospitals: 5
  data: {source: dose-planning, prepare: {scale: false}}
  model: {kind: mlp, hidden: [16]}
  training: {scheme: fedavg, epochs: 5, learning_rate: 3}
  validation: {score: return, epsilon_global: 3 %}
  signature: Ed25519

sweep:
  patients:
    alike: {data.partition: iid}
    unlike: {data.partition: dirichlet, data.alpha: 0.3}

question: {kind: mean, of: test_score}
replications: 20
batch: 20

expect:
  - {at_least: 68 %, based_on: interval}
  - {where: {patients: unlike}, of: test_local, less_than: {where: {patients: alike}}, based_on: interval}
