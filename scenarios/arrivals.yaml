# Four hospitals start with a tenth of the images. A new block arrives every year, while the scanners drift and lesions
# become more common. Each block is on the ledger before it is trained on, and the members vote new records into G.
# The run compares the result on T with the same hospitals staying with their first block.
scenario: arrivals
description: Records arrive and drift for eight years; the coalition is compared with one that keeps its first data.
seed: 42
rounds: 24
hospitals: 4

data:
  source: low-dose
  global_fraction: 15 %
  test_fraction: 25 %
  local_fraction: 20 %
  prepare: {scale: false}
  arrivals:
    rounds_per_year: 3
    first: 10 %
    drift: {scanner: 0.03, population: 20 %}

model: {kind: logistic}

training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}

# The first validation sets are small, so their scores are noisy.
validation: {epsilon_global: 10 %, epsilon_local: 25 %}
