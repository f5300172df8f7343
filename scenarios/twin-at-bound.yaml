# The `split` adversary computes a smallest splitting set (two of four with two-thirds quorums) and runs each of
# its members twice. It partitions the network so that two quorums intersect only in that set. The ledger forks,
# and the audit names the hospitals that signed both branches.
scenario: twin-at-bound
description: Two of four hospitals equivocate; the ledger forks, and their signatures identify them.
seed: 42
rounds: 3
hospitals: 4

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: split}

expect:
  agreement: violated
