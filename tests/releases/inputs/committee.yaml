scenario: committee
rounds: 3
hospitals: 5
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, fraction: 80 %, epochs: 1}
combination: {scoring: committee.py, rules: [committee.py]}
ledger: {witnesses: 1}
