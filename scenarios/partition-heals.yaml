# The network is partitioned into two halves for twenty seconds, and messages between them are lost. Neither half
# is a quorum, so both wait. When the partition heals, the slot is decided and the run continues.
scenario: partition-heals
description: The network is partitioned into two halves; neither can decide until the partition heals.
seed: 42
rounds: 6
hospitals: 6

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - kind: partition
    groups:
      - [hospital-1, hospital-2, hospital-3]
      - [hospital-4, hospital-5, hospital-6]
    start: 1 s
    heal: 21 s
    drop: true
