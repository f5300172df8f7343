# Some hospitals have hardly any patients of one class. Their updates harm that class and help the others, so a
# bound for each class mistakes them for attackers. A bound on the mean over the classes does not.
study: unlike-hospitals
description: How often honest hospitals with non-IID data are quarantined, by filtering criterion.
fidelity: learning
seed: 42

scenario:
  rounds: 20
  hospitals: 7
  data: {partition: dirichlet, alpha: 0.5}
  training: {scheme: fedavg}
  signature: Ed25519

sweep:
  admission:
    by class: {admission.class_loss: 0.05}
    by mean over classes: {admission.loss: 0.05, admission.class_loss: 0.5}
  attack:
    sign-flip: {faulty.fault: {kind: poison, attack: sign-flip, factor: 3, from_round: 3}}
    missed class: {faulty.fault: {kind: poison, attack: missed-class, missed: malignant, called: benign, from_round: 3}}

faulty:
  count: [2]
  fault: {kind: poison, attack: nan}
  placement: last

question: {kind: mean, of: quarantined_honest}
replications: 30
batch: 30

expect:
  - {where: {admission: by mean over classes}, at_most: 0.2}
