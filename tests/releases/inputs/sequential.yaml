scenario: sequential
rounds: 2
hospitals: 3
model: {kind: mlp, hidden: [16]}
protocol: {name: majority}
faults:
  - {kind: poison, hospital: hospital-2, attack: sign-flip, factor: 20}
