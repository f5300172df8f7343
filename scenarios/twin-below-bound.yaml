# One of four hospitals runs twice under one key, once on each side of a network partition. Two quorums of three
# share two members, and one of them is honest, so there is no fork. One side decides; the other waits and catches
# up. `twin-at-bound` has one more twin.
scenario: twin-below-bound
description: One of four hospitals equivocates across a partition; two-thirds quorums prevent a fork.
seed: 42
rounds: 4
hospitals: 4

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: twin, hospital: last}
  - kind: partition
    groups:
      - [hospital-1, last]
      - [hospital-2, hospital-3, last/twin]
    start: 0 s
    heal: 30 s
