# G and the validation rule are public. The adaptive attacker trains on flipped labels and on G, and goes as far as
# the score on G allows. Hospitals train in turn; the attacker leads rounds 5 and 10, and T is measured after round 10.
study: knows-the-rule
description: Harm done by an adaptive attacker who knows the validation rule, by rule.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  protocol: {quarantine_after: 0}
  signature: Ed25519

sweep:
  judged by:
    accuracy on G: {validation: {checks: [global]}}
    accuracy on G and L: {validation: {checks: [global, local]}}
    likelihood on G: {validation: {score: likelihood, checks: [global], epsilon_global: 3 %}}
    likelihood on G and L: {validation: {score: likelihood, checks: [global, local], epsilon_global: 3 %, epsilon_local: 10 %}}
  attacker:
    nobody: {faulty.fault: {kind: bias, verdict: accept}}
    turns labels: {faulty.fault: {kind: poison, attack: label-flip}}
    has read the rule: {faulty.fault: {kind: poison, attack: within}}

faulty:
  count: [1]
  fault: {kind: poison, attack: within}
  placement: last

question: {kind: mean, of: test_score}
replications: 24
batch: 12

expect:
  - {where: {attacker: turns labels}, of: test_gain, at_least: 0 %}
  - {where: {judged by: accuracy on G, attacker: has read the rule}, less_than: {where: {attacker: nobody}}, by: 10 %, based_on: interval}
