# Four memory clinics train a dementia classifier on the plaintext records of volunteers. The model then screens
# other people under encryption: a cloud computes the scores, and cannot read them.
scenario: screening
description: Clinics train a dementia model; other patients are then screened with record and model encrypted.
seed: 42
rounds: 8
hospitals: 4

data:
  source: ageing         # 600 synthetic people, four visits each, measured as in OASIS-2
  test_fraction: 20 %    # nobody trains on them: they are screened

model: {kind: logistic}

training: {epochs: 3, learning_rate: 0.05}

screening: {patients: 50}
