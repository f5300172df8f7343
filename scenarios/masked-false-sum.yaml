# hospital-2 leads the second round and signs a sum of masked updates that is off by one unit. The dispute clears
# every author, and the leader's own signature convicts it.
scenario: masked-false-sum
description: A leader reports a masked sum that is off by one; its own signature proves it.
seed: 42
rounds: 4
hospitals: 5

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking

faults:
  - {kind: miscount, hospital: 2}
