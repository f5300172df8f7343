scenario: patients
rounds: 1
hospitals: 3
signature: Ed25519
ledger: {witnesses: 1}
data:
  source: patients.csv
  label: outcome
  patient: each-row
  missing: {values: ["99"]}
  columns: {categories: [region, ward]}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 3, learning_rate: 0.1}
