scenario: frozen
rounds: 1
hospitals: 3
signature: Ed25519
ledger: {witnesses: 1}
model: {kind: module, file: frozen.py}
training: {scheme: fedavg, epochs: 3, learning_rate: 0.1}
