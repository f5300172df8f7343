# Validation judges the average of the updates; admission filters each update. Two of ten hospitals attack from round 3 on.
# Admitted updates are averaged, so the checks are the only defence.
study: checks-against-attacks
description: Detection rate and false positives of each check on averaged updates, by attack.
fidelity: learning
seed: 42

scenario:
  rounds: 8
  hospitals: 10
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  combination: {rules: [mean], declared_faulty: 2}
  signature: Ed25519

sweep:
  check:
    none: {validation.checks: []}
    votes by accuracy: {validation.score: accuracy}
    votes by likelihood: {validation: {score: likelihood, epsilon_global: 3 %, epsilon_local: 10 %}}
    length of each: {validation.checks: [], admission: {times_median: 1.5, class_loss: 1000}}
    loss by class of each: {validation.checks: [], admission: {times_median: 1000, class_loss: 0.05}}
    both of each: {validation.checks: [], admission: {times_median: 1.5, class_loss: 0.05}}
  attack:
    turned labels: {faulty.fault: {kind: poison, attack: label-flip, from_round: 3}}
    missed disease: {faulty.fault: {kind: poison, attack: missed-class, missed: lesion, called: healthy, from_round: 3}}
    backdoor: {faulty.fault: {kind: poison, attack: backdoor, trigger: {pixel-0: 5}, called: healthy, factor: 3, from_round: 3}}
    turned update: {faulty.fault: {kind: poison, attack: sign-flip, from_round: 3}}
    turned mean x0.5: {faulty.fault: {kind: poison, attack: inner-product, factor: 0.5, from_round: 3}}
    a little: {faulty.fault: {kind: poison, attack: a-little, from_round: 3}}
    free ride: {faulty.fault: {kind: poison, attack: mimic, from_round: 3}}

faulty:
  count: [2]
  fault: {kind: poison, attack: nan}
  placement: last

question: {kind: mean, of: test_score, against: {check: none}}
replications: 24
batch: 12

# A free rider copies an honest update, which no filter can detect. Wrong labels show in the loss of a class for
# each update, but hardly in the validation of the average.
expect:
  - {where: {attack: free ride}, of: detection_rate, at_most: 25 %, based_on: interval}
  - {where: {check: [loss by class of each, both of each], attack: turned labels}, of: detection_rate, at_least: 70 %, based_on: interval}
  - where: {check: loss by class of each, attack: [turned labels, missed disease]}
    of: detection_rate
    more_than: {where: {check: votes by accuracy}}
    based_on: interval
  - {where: {check: both of each, attack: turned labels}, more_than: {where: {check: none}}, by: 3 %, based_on: interval}
