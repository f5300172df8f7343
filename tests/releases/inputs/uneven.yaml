scenario: uneven
rounds: 1
hospitals: 3
signature: Ed25519
ledger: {witnesses: 1}
data:
  source: coded.dta
  label: label
  patient: each-row
  partition: uneven.py:split
  prepare: {fit: auto, impute: mean, category_deviation: 0.5}
model: {kind: logistic, from_zero: weights}
training: {scheme: fedavg, epochs: 1}
network: {tcp: true, uplink: 10 Mbit/s, downlink: 20 Mbit/s, downlinks: {1: 5 Mbit/s}}
expect: {learning: any}
