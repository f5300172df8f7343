# Every patient has four visits. In round 5, 5 % of the patients withdraw their consent, and all of their rows leave
# training, L, G and T. hospital-2 then asks to unlearn: the coalition goes back to the last model without them, here
# the first one, and trains again. `tclearn audit` counts the withdrawn patients in the committed training sets.
scenario: patients-withdraw
description: Patients withdraw with all of their rows, and the coalition unlearns them.
seed: 42
rounds: 12
hospitals: 4

data: {source: ageing}

model: {kind: logistic}

training: {scheme: fedavg, epochs: 1, learning_rate: 0.05}

withdraw:
  - {patients: 5 %, from_round: 5}

notices:
  - {kind: unlearn, hospital: hospital-2, from_round: 5}
