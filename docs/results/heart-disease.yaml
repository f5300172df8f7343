# Copy this file next to the four processed.*.data files of the UCI Heart Disease data set (Janosi, Steinbrunn,
# Pfisterer and Detrano; CC BY 4.0). Each site is one hospital; the attacker is the last one.
study: heart-disease
description: What four real hospitals gain by a coalition, and lose to one adaptive attacker.
fidelity: learning
seed: 42

scenario:
  rounds: 12
  hospitals: by-site
  data:
    source:
      cleveland: processed.cleveland.data
      hungarian: processed.hungarian.data
      switzerland: processed.switzerland.data
      va: processed.va.data
    global_fraction: 10 %
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  signature: Ed25519

sweep:
  combined by:
    mean: {combination: {rules: [mean], declared_faulty: 1}}
    robust rules: {combination: {declared_faulty: 1}}

faulty:
  count: [0, 1]
  fault: {kind: poison, attack: within, accepts: true, from_round: 3}

question: {kind: mean, of: test_score, against: {faulty: 0}}
replications: 24
batch: 12
