study: scores
fidelity: learning
scenario: {hospitals: 4, model: {kind: logistic}, training: {scheme: fedavg, steps: 5, baselines: none}}
sweep:
  rounds: [1, 2]
  attack:
    none: {faults: []}
    flip: {faults: [{kind: poison, hospital: hospital-4, attack: sign-flip, factor: 9}]}
question: {kind: mean, of: test_score}
replications: 2
