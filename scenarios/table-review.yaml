# Peer review of a table. Hospitals exchange counts and column sums, and no records. The measurements of hospital-5
# get noisier from round 2 on, until its reviewers find values out of range and columns unlike those of the coalition.
scenario: table-review
description: A hospital's measurements degrade; reviewers detect it from sums alone, and it is suspended from training.
seed: 42
rounds: 8
hospitals: 5

model: {kind: logistic}
training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
review: {reviewers: 3, every: 4}
signature: Ed25519

faults:
  - {kind: poison, hospital: last, attack: scanner, noise: 0.6, from_round: 2}

expect: {containment: violated}    # its updates before the review
