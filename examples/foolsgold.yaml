# FoolsGold, a rule with memory, against two hospitals that send the same poison:
#   tclearn run examples/foolsgold.yaml --allow-code
scenario: foolsgold
description: Seven hospitals with non-IID data combine their updates by FoolsGold; two of them collude.
hospitals: 7
rounds: 10
data: {source: low-dose, redraw: true, global_fraction: 5 %, prepare: {scale: false}, partition: dirichlet, alpha: 0.5}
model: {kind: logistic}
training: {scheme: fedavg, steps: 10, learning_rate: 0.05, baselines: none}
combination: {rules: [defences.py:foolsgold], declared_faulty: 2}
faults:
  - {kind: poison, hospital: [6, 7], attack: inner-product, factor: 5}
