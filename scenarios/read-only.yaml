# Two of seven hospitals are cut off for twelve seconds. They find that no quorum answers, become read-only and keep
# using their last model. The other five go on. When the network heals, the two catch up and contribute again.
scenario: read-only
description: Two hospitals lose their quorum, become read-only, and return when the network heals.
seed: 42
rounds: 12
hospitals: 7

protocol: {read_only_after: 1 s}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
signature: Ed25519

faults:
  - kind: partition
    groups:
      - [hospital-1, hospital-2]
      - [hospital-3, hospital-4, hospital-5, hospital-6, hospital-7]
    start: 1 s
    heal: 13 s
    drop: true
