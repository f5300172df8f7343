# A study of defences needs a task with room: the coalition must beat a hospital that trains on its own rows and G.
# One attacker, who knows the validation rule and G, then shows how much of that gain is at stake.
study: task-difficulty
description: What a coalition gains over one hospital, and loses to one adaptive attacker, on easy and hard tasks.
fidelity: learning
seed: 42

scenario:
  rounds: 12
  hospitals: 10
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  signature: Ed25519

sweep:
  task:
    breast-cancer:
      data: {global_fraction: 15 %}
    low-dose:
      data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
    scanners:
      data: {source: scanners, redraw: true, global_fraction: 10 %, local_fraction: 10 %, prepare: {scale: false}}
      hospitals: by-site
      model: {kind: cnn, channels: [8, 16]}
      rounds: 10
      training.epochs: 1

faulty:
  count: [0, 1]
  fault: {kind: poison, attack: within, accepts: true, from_round: 3}

question: {kind: mean, of: test_score, against: {faulty: 0}}
replications: 24
replications_where:
  - {where: {task: scanners}, count: 8}
batch: 4

expect:
  - {where: {task: breast-cancer, faulty: 0}, of: test_gain, at_most: 2 %}
  - {where: {task: low-dose, faulty: 0}, of: test_gain, at_least: 3 %}
  - {where: {task: low-dose, faulty: 1}, less_than: {where: {faulty: 0}}, based_on: interval}
