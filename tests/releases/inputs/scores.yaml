study: scores
fidelity: learning
# Only measures that differ between cells get a numbered figure, so the results must stay those of the releases.
scenario: {hospitals: 4, data: {semantics: 4}, model: {kind: logistic}, training: {scheme: fedavg, steps: 5, baselines: none}}
sweep:
  rounds: [1, 2]
  attack:
    none: {faults: []}
    flip: {faults: [{kind: poison, hospital: hospital-4, attack: sign-flip, factor: 9}]}
question: {kind: mean, of: test_score}
replications: 2
