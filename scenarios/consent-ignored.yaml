# hospital-2 commits to the records that have consent, and trains on the withdrawn ones too. The other hospitals cannot
# notice, and `tclearn audit` passes. `tclearn audit --level L5` repeats each training from the data and names it.
scenario: consent-ignored
description: A hospital trains on withdrawn patients; only an audit with the data names it.
seed: 42
rounds: 6
hospitals: 4

data: {source: ageing}

model: {kind: logistic}

training: {scheme: fedavg, epochs: 1, learning_rate: 0.05}

withdraw:
  - {patients: 10 %, from_round: 3}

faults:
  - {kind: ignore-consent, hospital: hospital-2}
