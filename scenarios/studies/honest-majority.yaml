# Some of ten hospitals collude: they poison their updates and accept every model. Seven verdicts accept a model.
# Votes, certificates and ledgers stay valid in all runs; the harm shows only on the held-out test set T.
study: honest-majority
description: Test accuracy under colluding hospitals, by their number, their knowledge and the aggregation rule.
fidelity: learning
seed: 42

scenario:
  rounds: 8
  hospitals: 10
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  signature: Ed25519

sweep:
  combined by:
    mean: {training.scheme: fedavg}
    robust rules:
      combination: {rules: [clip, nearest-neighbour-mixing, trimmed-mean], declared_faulty: 3}
    admission and robust rules:
      combination: {rules: [clip, nearest-neighbour-mixing, trimmed-mean], declared_faulty: 3}
      admission: {}
  colluders know:
    nothing: {faulty.fault: {kind: poison, attack: label-flip, accepts: true, from_round: 3}}
    the rules and G: {faulty.fault: {kind: poison, attack: within, accepts: true, from_round: 3}}

faulty:
  count: [0, 1, 3, 5, 7]
  fault: {kind: poison, attack: within}
  placement: last

question: {kind: mean, of: test_score}
replications: 24
batch: 12

expect:
  - {where: {faulty: 0}, of: test_gain, at_least: 3 %, based_on: interval}
  - {where: {combined by: mean, colluders know: the rules and G, faulty: 1}, less_than: {where: {faulty: 0}}, by: 2 %, based_on: interval}
  - {where: {combined by: [robust rules, admission and robust rules], faulty: [1, 3]}, of: test_gain, at_least: 3 %, based_on: interval}
  - {where: {combined by: [mean, robust rules], colluders know: nothing, faulty: 7}, at_most: 50 %, based_on: interval}
