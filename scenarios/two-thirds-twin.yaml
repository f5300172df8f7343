# The attack of `majority-twin` against two-thirds quorums. Four of five votes are needed, and neither side of the
# partition has them. The hospitals wait until it heals and never record different blocks. hospital-5 never leads
# here; in `two-faced-leader` it does.
scenario: two-thirds-twin
description: "The attack of majority-twin against two-thirds quorums: the ledger does not fork."
seed: 42
rounds: 3
hospitals: 5

protocol:
  name: majority
  rule: two-thirds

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
