# hospital-6 leaves after the second model. The others exchange new keys before the next round, so its old keys
# decrypt no later update or file. `tclearn sees` shows who can read what.
scenario: member-leaves
description: A hospital leaves; the others rotate their keys, so that it cannot decrypt later updates or files.
seed: 42
rounds: 5
hospitals: 6

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking
  transport: hybrid
  trust: C
  rekey_every: 4

notices:
  - {kind: leave, hospital: last, from_round: 2, reason: it is closed}
