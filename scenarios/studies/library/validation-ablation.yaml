# Which of the two checks finds what? One of five hospitals poisons from round 4 on; in turn they
# train, so that a poisoned update is a candidate of its own. Without a check there is still integrity:
# the file, its shape, finite weights, the claimed score.
study: validation-ablation
description: Poisoned updates accepted, and the resulting accuracy, by check, threshold and attack.
fidelity: learning
seed: 42

scenario:
  rounds: 10
  hospitals: 5
  training: {scheme: sequential}
  signature: Ed25519        # its kind changes no verdict, and it is the fastest to simulate

sweep:
  checks:
    none: {validation.checks: []}
    G 1 %: {validation.checks: [global], validation.epsilon_global: 1 %}
    G 3 %: {validation.checks: [global], validation.epsilon_global: 3 %}
    G 10 %: {validation.checks: [global], validation.epsilon_global: 10 %}
    L 5 %: {validation.checks: [local], validation.epsilon_local: 5 %}
    L 20 %: {validation.checks: [local], validation.epsilon_local: 20 %}
    both: {validation.epsilon_global: 3 %, validation.epsilon_local: 20 %}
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

question: {kind: mean, of: test_score}    # the attacker leads the last round: T is measured right after
replications: 10
batch: 2

# NaN is no model, whatever is checked. Without a check all else passes, and turned labels turn the
# model round. G at 3 % keeps the model; wider, a sign flip of this size passes half of the time;
# narrower, honest candidates are refused, too.
expect:
  - {where: {attack: nan}, of: detection_rate, at_least: 100 %}
  - where: {checks: none, attack: [label-flip, sign-flip, scaling, gaussian]}
    of: detection_rate
    at_most: 0 %
  - {where: {checks: none, attack: label-flip}, at_most: 50 %, based_on: interval}
  - {where: {checks: [G 1 %, G 3 %, both]}, of: detection_rate, at_least: 80 %}
  - {where: {checks: [G 1 %, G 3 %, both]}, at_least: 90 %, based_on: interval}
  - {where: {checks: G 10 %, attack: sign-flip}, of: detection_rate, at_most: 90 %, based_on: interval}
  - where: {checks: G 1 %}
    of: false_alarm_rate
    more_than: {where: {checks: G 3 %}}
