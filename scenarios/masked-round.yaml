# Every hospital masks its update. The ledger first fixes which updates count, and then only their sum is
# unmasked. hospital-5 crashes between the two steps; the others reconstruct its seed from their shares.
scenario: masked-round
description: "Secure aggregation: only the sum of the masked updates is revealed, even though one hospital drops out."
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
  - {kind: crash, hospital: last, at: 1800 ms, recover: 4 s}
