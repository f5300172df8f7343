# The experiment of ZKFL-PQ (arXiv 2603.03398) without a defence: its data, model and training, and its attacker,
# who sends noise from round 4 on. Candidates are not validated, so the noise enters the model. Training continues
# until the weights overflow; such a model is always rejected.
scenario: zkfl-pq-plain
description: "The attack of the ZKFL-PQ paper on plain averaging: accuracy collapses from round 4 on, as published."
seed: 42
rounds: 6
hospitals: 5

data:
  source: zkfl-pq
  partition: dirichlet
  alpha: 0.5
  global_fraction: 5 %
  prepare: {scale: false}

model: {kind: mlp, hidden: [128, 64], start: he}

training: {scheme: fedavg, epochs: 3, batch_size: 32, learning_rate: 0.01}

validation: {checks: []}

signature: Ed25519

faults:
  - {kind: poison, hospital: last-1, attack: gaussian, sigma: 50, from_round: 4}

expect: {containment: violated, learning: any}
