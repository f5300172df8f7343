# The trust graph of the public Stellar network's core, with hospitals instead of validators. There are seven
# organisations of three nodes, and a slice is two nodes in each of five of them. Six chosen nodes can halt it,
# and three can split it (`tclearn quorums scp-stellar-core`). Here the worst five nodes are unresponsive: two in
# each of two organisations, and one in a third.
scenario: scp-stellar-core
description: Quorum sets of Stellar's core network, with five unresponsive nodes; the others keep deciding.
seed: 42
rounds: 3
hospitals:
  - blockdaemon-1
  - blockdaemon-2
  - blockdaemon-3
  - creit-1
  - creit-2
  - creit-3
  - franklin-1
  - franklin-2
  - franklin-3
  - lobstr-1
  - lobstr-2
  - lobstr-3
  - publicnode-1
  - publicnode-2
  - publicnode-3
  - satoshipay-1
  - satoshipay-2
  - satoshipay-3
  - sdf-1
  - sdf-2
  - sdf-3

protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default:
      threshold: 5
      inner_sets:
        - {threshold: 2, validators: [blockdaemon-1, blockdaemon-2, blockdaemon-3]}
        - {threshold: 2, validators: [creit-1, creit-2, creit-3]}
        - {threshold: 2, validators: [franklin-1, franklin-2, franklin-3]}
        - {threshold: 2, validators: [lobstr-1, lobstr-2, lobstr-3]}
        - {threshold: 2, validators: [publicnode-1, publicnode-2, publicnode-3]}
        - {threshold: 2, validators: [satoshipay-1, satoshipay-2, satoshipay-3]}
        - {threshold: 2, validators: [sdf-1, sdf-2, sdf-3]}

model: {kind: logistic}

validation:
  epsilon_local: 50 %    # 569 patients over 21 hospitals leave seven for L

network:
  latency: {distribution: lognormal, mean: 60 ms, deviation: 20 ms}

faults:
  - {kind: silence, hospital: publicnode-2}
  - {kind: silence, hospital: publicnode-3}
  - {kind: silence, hospital: satoshipay-2}
  - {kind: silence, hospital: satoshipay-3}
  - {kind: silence, hospital: sdf-3}
