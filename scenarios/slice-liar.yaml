# hospital-5 runs twice and claims a quorum set that contains only itself. By that claim it can agree with
# anything, but a quorum still needs honest hospitals, so the lie has no effect within the fault threshold.
# Certificates on the ledger use the quorum sets of the genesis, not the claimed ones.
scenario: slice-liar
description: An equivocating hospital lies about its quorum set; within the fault threshold this has no effect.
seed: 42
rounds: 6
hospitals: 5

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: slices, hospital: last}
  - {kind: twin, hospital: last}
