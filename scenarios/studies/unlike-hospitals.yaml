# Some hospitals have hardly any patients of one class. Their updates harm that class and help the others, so a
# bound for each class mistakes them for attackers. A bound on the mean over the classes does not.
study: unlike-hospitals
description: How often honest hospitals with non-IID data are quarantined, by filtering criterion.
fidelity: learning
seed: 42

scenario:
  rounds: 20
  hospitals: 7
  data:
    source: low-dose
    redraw: true
    partition: dirichlet
    alpha: 0.3
    global_fraction: 5 %
    test_fraction: 30 %
    local_fraction: 15 %
    prepare: {scale: false}
  model: {kind: logistic}
  training: {scheme: fedavg}
  signature: Ed25519

sweep:
  admission:
    by class: {admission.class_loss: 0.05}
    by mean over classes: {admission.loss: 0.05, admission.class_loss: 0.5}
  attack:
    sign-flip: {faulty.fault: {kind: poison, attack: sign-flip, factor: 3, from_round: 3}}
    missed class: {faulty.fault: {kind: poison, attack: missed-class, missed: lesion, called: healthy, from_round: 3}}

faulty:
  count: [2]
  fault: {kind: poison, attack: nan}
  placement: last

question: {kind: mean, of: quarantined_honest, against: {admission: by class}}
replications: 24
batch: 12

expect:
  - {where: {admission: by mean over classes}, less_than: {where: {admission: by class}}, based_on: interval}
  - {of: test_gain, at_least: 2 %, based_on: interval}
