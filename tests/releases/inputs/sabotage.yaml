scenario: sabotage
rounds: 1
hospitals: 4
signature: Ed25519
ledger: {witnesses: 1}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
proof: {guide: root}
protection: {aggregation: masking}
faults:
  - {kind: sabotage, hospital: 4, tactics: [false-update]}
