# Every three rounds each hospital shows its training images to three reviewers, drawn by hash among those without
# a conflict of interest. The scanner of hospital-5 degrades from round 2 on. Once its images fall below the
# threshold, which follows the images that passed, it neither leads nor contributes until they pass again.
scenario: peer-review
description: A scanner degrades; randomly drawn peers detect it, and its hospital is suspended from training.
seed: 42
rounds: 12
hospitals: 5

data: {source: centred-lesions}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
review: {reviewers: 3, every: 3, conflicts: {last: [hospital-1]}}
signature: Ed25519

faults:
  - {kind: poison, hospital: last, attack: scanner, noise: 0.2, from_round: 2}

expect: {containment: violated}    # its updates before the suspension
