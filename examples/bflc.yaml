# tclearn study bflc.yaml --allow-code
study: bflc
description: BFLC's committee against plain averaging, with noisy updates and with false scores.
scenario:
  hospitals: 20
  rounds: 10
  data: {source: low-dose, redraw: true, global_fraction: 1 %, local_fraction: 30 %}
  model: logistic
  training: {scheme: fedavg, fraction: 80 %, steps: 5, learning_rate: 0.02, baselines: none}
  validation: none
  # A leader must show 13 of the 16 updates: it can hide few, and three trainers may be silent.
  combination: {scoring: bflc.py, rules: [bflc.py], declared_faulty: 6}
sweep:
  method:
    FedAvg: {combination: none}
    BFLC: {faulty.fault.false_scores: false}
    BFLC with liars: {faulty.fault.false_scores: true}
faulty: {count: [0, 4, 8], fault: {kind: poison, attack: gaussian, sigma: 0.1}}
measure: bflc.py
question: {kind: mean, of: [test_score, detection_rate, seat_rate]}
replications: 5
