# One hospital's scanner degrades, and from round 5 on its images are below the quality threshold. With peer review
# the hospital is suspended after a few rounds; without it, the coalition keeps training on noise. The check on G
# is the same in both.
study: peer-review
description: Accuracy with and without peer review of data while one scanner degrades.
fidelity: full
seed: 42

scenario:
  rounds: 15
  hospitals: 5
  data: {source: centred-lesions, redraw: true}    # reviews measure noise, which dominates all images of low-dose
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  signature: Ed25519
  faults:
    - {kind: poison, hospital: hospital-5, attack: scanner, noise: 1, from_round: 5}

sweep:
  data are:
    not reviewed: {training.scheme: fedavg}
    reviewed every three rounds: {review: {every: 3}}

question: {kind: mean, of: test_score, against: {data are: not reviewed}}
replications: 24
batch: 1

expect:
  - {where: {data are: reviewed every three rounds}, more_than: {where: {data are: not reviewed}}, based_on: interval}
  - {where: {data are: reviewed every three rounds}, of: poisoned_accepted, at_most: 3}
