scenario: fork
rounds: 1
hospitals: 3
signature: Ed25519
model: {kind: logistic}
protocol: {name: majority, rule: majority}
faults:
  - {kind: twin, hospital: hospital-3}
  - kind: partition
    groups: [[hospital-1, hospital-3], [hospital-2, hospital-3/twin]]
    start: 0 s
    heal: 60 s
expect: {agreement: violated}
