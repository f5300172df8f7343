# Votes are on what all updates make together; admission looks at each. Which of them finds what, and what does it
# cost the honest? Two of ten hospitals attack from round 3 on. The mean combines what is admitted, so that nothing
# but the checks stands between an attack and the model.
study: checks-against-attacks
description: Detection rate and false positives of each check on averaged updates, by attack.
fidelity: learning
seed: 42

scenario:
  rounds: 12
  hospitals: 10
  data: {global_fraction: 15 %, test_fraction: 20 %}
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
    missed disease: {faulty.fault: {kind: poison, attack: missed-class, missed: malignant, called: benign, from_round: 3}}
    backdoor: {faulty.fault: {kind: poison, attack: backdoor, trigger: {mean texture: 5}, called: benign, factor: 3, from_round: 3}}
    turned update: {faulty.fault: {kind: poison, attack: sign-flip, from_round: 3}}
    turned mean x0.5: {faulty.fault: {kind: poison, attack: inner-product, factor: 0.5, from_round: 3}}
    a little: {faulty.fault: {kind: poison, attack: a-little, from_round: 3}}
    free ride: {faulty.fault: {kind: poison, attack: mimic, from_round: 3}}

faulty:
  count: [2]
  fault: {kind: poison, attack: nan}
  placement: last

question: {kind: mean, of: test_score}
replications: 5
batch: 5

# A free rider hands in what an honest hospital does: no look at updates can tell. What
# teaches wrong labels shows in the loss of a class, one by one, and hardly in the vote on what all make together.
expect:
  - {where: {attack: free ride}, of: detection_rate, at_most: 20 %}
  - {where: {check: [loss by class of each, both of each], attack: turned labels}, of: detection_rate, at_least: 70 %}
  - where: {check: loss by class of each, attack: [turned labels, missed disease]}
    of: detection_rate
    more_than: {where: {check: votes by accuracy}}
