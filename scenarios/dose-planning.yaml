# Five hospitals, each with a different type of patient, learn the weekly dose of a radiotherapy. Updates are
# policy gradient steps. A policy is accepted if it keeps the expected outcome on G and on each hospital's
# patients. hospital-5 flips the sign of its updates in rounds 6 and 7, and both candidates are rejected.
scenario: dose-planning
description: Five hospitals jointly learn a radiotherapy dosing policy; each treats a different type of patient.
seed: 42
rounds: 15
hospitals: 5

data: {source: dose-planning, prepare: {scale: false}, partition: dirichlet, alpha: 0.3}
model: {kind: mlp, hidden: [16]}
training: {scheme: fedavg, epochs: 5, learning_rate: 3}
validation: {score: return, epsilon_global: 3 %}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, factor: 20, from_round: 6, until_round: 7}

expect: {learning: violated}   # both poisoned rounds are rejected
