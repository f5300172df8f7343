scenario: sabotage
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
proof: {norm_bound: 1.0}
protection: {aggregation: masking}
faults:
  - {kind: sabotage, hospital: 4, tactics: [false-update]}
