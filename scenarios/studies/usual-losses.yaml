# A fixed threshold is too wide for one task and too narrow for another. `conformal` rejects a loss above those of
# the last 20 candidates, nominally one false positive in 21. `length` rejects unusually long steps.
# The attack starts late, when updates are small and weak attacks pass.
study: usual-losses
description: "Fixed thresholds against thresholds learned from history: false positives and detection of weak attacks."
fidelity: learning
seed: 42

scenario:
  rounds: 60
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  protocol: {quarantine_after: 0}                              # count rejections independently
  validation: {checks: [global, local], epsilon_global: 20 %, epsilon_local: 60 %}   # no step limit: each rule stands alone
  signature: Ed25519

sweep:
  rule:
    fixed, 3 %: {validation.epsilon_global: 3 %, validation.epsilon_local: 20 %}
    conformal, accuracy: {validation.conformal: {history: 20}}
    conformal, likelihood: {validation.conformal: {history: 20}, validation.score: likelihood}
    length: {validation.length: {times_median: 2}}
    likelihood and length:
      validation.conformal: {history: 20}
      validation.score: likelihood
      validation.length: {times_median: 2}
  attack:
    sign-flip: {faulty.fault: {kind: poison, attack: sign-flip, factor: 3, from_round: 40}}
    scaling: {faulty.fault: {kind: poison, attack: scaling, factor: 3, from_round: 40}}
    knows the rules: {faulty.fault: {kind: poison, attack: within, from_round: 40}}

faulty:
  count: [1]
  fault: {kind: poison, attack: nan}
  placement: last

question: {kind: mean, of: test_score, against: {rule: 'fixed, 3 %'}}
replications: 24
# Even without a false alarm, 24 runs would bound their rate only by 14 %.
replications_where: [{where: {rule: "conformal, accuracy"}, count: 96}]
batch: 12

# By likelihood, conformal thresholds exceed their nominal rate on this task, but stay below the fixed one.
expect:
  - {where: {rule: "conformal, accuracy"}, of: false_alarm_rate, at_most: 8 %, based_on: interval}
  - {where: {rule: "fixed, 3 %"}, of: false_alarm_rate, more_than: {where: {rule: "conformal, likelihood"}}, based_on: interval}
  - {where: {rule: length}, of: false_alarm_rate, less_than: {where: {rule: "fixed, 3 %"}}, based_on: interval}
  - {where: {rule: length}, of: test_gain, at_least: 0 %, based_on: interval}
