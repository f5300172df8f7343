# Whenever hospital-1 leads, it proposes a useless model together with the signed update of hospital-3 alone. The
# model is rejected in rounds 5, 9 and 13. Three rejections normally lead to quarantine, but these do not count:
# hospital-3 neither trained nor proposed these models.
scenario: framed-hospital
description: A malicious leader pairs bad models with another hospital's signed update; the victim is not blamed.
seed: 42
rounds: 14
hospitals: 4

model: {kind: logistic}

training:
  scheme: fedavg

protocol:
  quarantine_after: 3

faults:
  - {kind: frame, hospital: hospital-1, victim: hospital-3, from_round: 2}
