# hospital-4 proves the norm of one update and masks another, fifty times as long. The sum cannot be recovered. In
# the dispute every author signs four numbers for each mask, and those of hospital-4 convict it.
scenario: masked-cheat
description: A hospital masks a different update from the one it proved; a dispute identifies it without revealing other updates.
seed: 42
rounds: 5
hospitals: 5

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking

faults:
  - kind: poison
    hospital: last-1
    attack: scaling
    factor: 50
    from_round: 3
    forges: true
