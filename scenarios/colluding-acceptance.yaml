# Four of seven hospitals accept each other's candidates regardless of their data, and one of them poisons. With a
# quorum size of four, their verdicts alone accept the poisoned model. Agreement holds: all hospitals record the
# same wrong outcome. Two-thirds quorums would prevent this. `tclearn audit` convicts the colluders, because
# their verdicts contradict the scores that they signed.
scenario: colluding-acceptance
description: A colluding majority accepts a poisoned model; all hospitals record the same wrong outcome.
seed: 42
rounds: 7
hospitals: 7

protocol:
  name: scp
  rule: majority

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: poison, hospital: last-3, attack: sign-flip, factor: 20}
  - {kind: collude, hospitals: [last-3, last-2, last-1, last]}

expect:
  containment: violated
  validity: violated
