# Each hospital adds noise during training, so that its updates and all later models reveal little about any
# single training row. The results state the privacy loss.
scenario: private
description: Differential privacy for training records; the run reports the epsilon of each hospital.
seed: 42
rounds: 5
hospitals: 5

model: {kind: logistic}

training:
  scheme: fedavg

privacy:
  level: record
  epsilon: 3
