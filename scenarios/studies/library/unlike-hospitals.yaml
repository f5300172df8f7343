# A hospital with few patients of a class submits updates that raise the loss of that class. A limit for each class
# mistakes it for an attacker; a limit on the mean over classes does so less often.
study: unlike-hospitals
description: How often honest hospitals with non-IID data are quarantined, by filtering criterion.
fidelity: learning
seed: 42

scenario:
  rounds: 20
  hospitals: 7
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, partition: dirichlet, alpha: 0.5, prepare: {scale: false}}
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

question: {kind: mean, of: quarantined_honest}
replications: 24
batch: 12

expect:
  - {where: {admission: by mean over classes}, less_than: {where: {admission: by class}}, based_on: interval}
