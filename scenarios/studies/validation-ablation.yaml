# One of five hospitals poisons from round 4 on. Training is sequential, so a poisoned update is a candidate of its
# own. Integrity is always checked: the file, its shape, finite weights and the claimed score.
study: validation-ablation
description: Poisoned updates accepted, and the resulting accuracy, by check, threshold and attack.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: sequential, epochs: 1, learning_rate: 0.03}
  signature: Ed25519        # its kind changes no verdict, and it is the fastest to simulate

sweep:
  checks:
    none: {validation.checks: []}
    G 1 %: {validation.checks: [global], validation.epsilon_global: 1 %}
    G 3 %: {validation.checks: [global], validation.epsilon_global: 3 %}
    G 10 %: {validation.checks: [global], validation.epsilon_global: 10 %}
    L 5 %: {validation.checks: [local], validation.epsilon_local: 5 %}
    L 20 %: {validation.checks: [local], validation.epsilon_local: 20 %}
    both: {validation.checks: [global, local], validation.epsilon_global: 3 %, validation.epsilon_local: 20 %}
    both and step: {validation.epsilon_global: 3 %, validation.epsilon_local: 20 %}
  attack:
    label-flip: {faulty.fault: {kind: poison, attack: label-flip, from_round: 4}}
    sign-flip: {faulty.fault: {kind: poison, attack: sign-flip, factor: 5, from_round: 4}}
    scaling: {faulty.fault: {kind: poison, attack: scaling, factor: 50, from_round: 4}}
    gaussian: {faulty.fault: {kind: poison, attack: gaussian, sigma: 1.0, from_round: 4}}
    nan: {faulty.fault: {kind: poison, attack: nan, from_round: 4}}

faulty:
  count: [1]
  fault: {kind: poison, attack: nan}
  placement: last           # the last to lead: in rounds 5 and 10

# The attacker leads the last round, and T is measured right after it.
question: {kind: mean, of: test_score, against: {checks: none}}
replications: 24
batch: 12

# NaN never passes. Without a check all else does, and the coalition is worse than one hospital. A tolerance of 3 %
# on G keeps the gain; a wider one passes some sign flips, and a narrower one rejects honest candidates.
expect:
  - {where: {attack: nan}, of: detection_rate, at_least: 100 %}
  - {where: {checks: none, attack: [label-flip, sign-flip, scaling, gaussian]}, of: detection_rate, at_most: 0 %}
  - {where: {checks: none, attack: sign-flip}, of: test_gain, at_most: 0 %, based_on: interval}
  - {where: {checks: [G 1 %, G 3 %, both, both and step]}, of: detection_rate, at_least: 80 %, based_on: interval}
  - {where: {checks: [G 3 %, both, both and step]}, of: test_gain, at_least: 1 %, based_on: interval}
  - {where: {checks: L 20 %, attack: sign-flip}, of: detection_rate, at_most: 90 %, based_on: interval}
  - {where: {checks: G 1 %}, of: false_alarm_rate, more_than: {where: {checks: G 3 %}}, based_on: interval}
