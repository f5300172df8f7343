# tclearn study fldetector.yaml --allow-code
study: fldetector
description: FLDetector against the median, with accuracy, detection and false alarms in one table.
scenario:
  hospitals: 10
  rounds: 30
  data: {source: low-dose, redraw: true, global_fraction: 1 %, local_fraction: 0 %, prepare: {scale: false}}
  model: logistic
  training: {scheme: fedavg, steps: 1, batch_size: all, learning_rate: 0.02, baselines: none}
  validation: none
sweep:
  defence:
    median: {combination.rules: [median]}
    FLDetector: {combination.rules: [fldetector.py]}
  attack:
    none: {faults: []}
    Trim: {faults: [{kind: poison, hospital: [8, 9, 10], attack: trim.py}]}
measure: fldetector.py
question: {kind: mean, of: [test_score, attackers_flagged_rate, honest_flagged_rate]}
replications: 5
