scenario: seven-hospitals
description: Seven hospitals average their updates; tests add a defence and attackers.
seed: 42
rounds: 3
hospitals: 7
signature: Ed25519
ledger: {witnesses: 1}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, baselines: none}
