# hospital-5 runs twice under one key, once on each side of a network partition. Each side counts three of five
# votes, so the sides record different blocks. `two-thirds-twin` runs the same attack against two-thirds quorums.
scenario: majority-twin
description: One hospital votes on both sides of a network partition; with simple-majority quorums the ledger forks.
seed: 42
rounds: 3
hospitals: 5

protocol:
  name: majority
  rule: majority

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: twin, hospital: last}
  - kind: partition
    groups:
      - [hospital-1, hospital-2, last]
      - [hospital-3, hospital-4, last/twin]
    start: 0 s
    heal: 60 s

expect:
  agreement: violated
