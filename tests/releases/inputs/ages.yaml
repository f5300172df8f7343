# Every column enlarges a vault and its model by about 0.5 MB, so this table has only one.
scenario: ages
rounds: 1
hospitals: 3
signature: Ed25519
ledger: {witnesses: 1}
data: {source: ages.csv, label: {column: outcome, positive: ill}, patient: each-row}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 3, learning_rate: 0.1}
