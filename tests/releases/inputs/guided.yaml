scenario: guided
rounds: 2
hospitals: 4
signature: Ed25519
model: logistic
training: {scheme: fedavg, epochs: 1}
proof: {guide: root}
protection: {aggregation: masking}
