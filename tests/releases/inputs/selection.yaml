scenario: selection
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, steps: 4, batch_size: all}
validation: {report: auroc}
selection: {}
ledger: {witnesses: 1}
