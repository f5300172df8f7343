scenario: coded
rounds: 1
hospitals: 3
signature: Ed25519
ledger: {witnesses: 1}
data: {source: coded.dta, label: label, patient: each-row}
model: logistic
network:
  latency: 20 ms
  links: [[1, 2, {loss: 30 %}]]
expect: {learning: any}
