# Planning is learned as everything else is. Five hospitals treat patients with radiotherapy, each patients
# of another kind, and look for the dose of every week. What travels is the step of a policy gradient. A
# policy is accepted if patients of G, and of each hospital, can expect as much of it as before; hospital-5
# hands in its steps turned round in rounds 6 and 7, and what they make is refused.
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
