# The baseline: nothing goes wrong. The hospitals see different mixtures of patients, so that their
# own validation sets differ; every round should still end with an accepted model.
scenario: honest
description: "Baseline: seven honest hospitals with non-IID data; all invariants hold."
seed: 7
rounds: 14               # each hospital leads twice
hospitals: 7

protocol:
  name: majority         # one vote that is counted: TCLearn's figure read literally
  rule: two-thirds

data:
  source: breast-cancer
  partition: dirichlet
  alpha: 0.5             # the smaller, the more the labels are skewed

model: {kind: mlp, hidden: [16]}

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
