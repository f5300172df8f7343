# An adaptive attacker knows the validation rule and the shared set G. It trains on flipped labels and on the
# correct G, and goes as far as the score on G allows. The coalition accepts the model; the harm shows on the test
# set T. Per-update filtering and robust rules stop it: `--set 'combination={declared_faulty: 1}'`.
scenario: knows-the-rule
description: An adaptive attacker keeps the score on G high and harms all other patients; no check rejects it.
seed: 42
rounds: 8
hospitals: 7

model: {kind: logistic}

training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}

signature: Ed25519

faults:
  - {kind: poison, hospital: last, attack: within, from_round: 3}

expect: {containment: violated}
