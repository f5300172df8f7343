# tclearn study personalised.yaml --allow-code
study: personalised
description: A head for each hospital against one shared model, scored at each site after every round.
scenario:
  hospitals: by-site
  rounds: 10
  data: {source: low-dose, redraw: true, global_fraction: 1 %, local_fraction: 0 %, prepare: {scale: false}}
  model: {kind: module, file: personalised.py}
  training: {scheme: fedavg, epochs: 1, learning_rate: 0.05, baselines: none}
  validation: none   # nobody trains the shared head, so a vote on that model would say nothing
sweep:
  method:
    FedAvg: {}
    FedPer: {training.loop: personalised.py}
measure: personalised.py
question:
  kind: mean
  of: [mean_accuracy, accuracy.north, accuracy.east, accuracy.south, accuracy.west]
  against: {method: FedAvg}
replications: 5
