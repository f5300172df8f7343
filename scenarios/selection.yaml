# Votes see only the average of a round, which already contains the poison. Here the hospitals clip the updates, rank
# them on G, and leave out the last one if it does harm.
# With `--set selection=none` they take the plain mean, and the model stays poor.
scenario: selection
description: One of four hospitals flips its updates; clipping and ranking the updates on G protects the model.
seed: 42
rounds: 8
hospitals: 4

data: {source: low-dose, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
model: {kind: logistic}
training: {scheme: fedavg}
validation: {epsilon_global: auto, epsilon_local: auto}

selection: {}
proof: {norm_bound: 3}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, factor: 3}

expect: {containment: any}
