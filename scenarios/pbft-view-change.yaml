# The primary of the second slot's first view is down. The others change the view, and the slot is decided under
# the next primary. hospital-2 was also to propose that slot's model, so the block records that no candidate came.
scenario: pbft-view-change
description: "PBFT: the primary is down; a view change replaces it and the slot is decided."
seed: 42
rounds: 6
hospitals: 4

protocol:
  name: pbft
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: silence, hospital: hospital-2}
