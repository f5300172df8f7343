scenario: fedavg
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: logistic}
protocol: {name: scp}
training: {scheme: fedavg, epochs: 1}
costs: costs.yaml
