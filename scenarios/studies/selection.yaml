# One of four hospitals attacks from the first round, within a proven norm bound. The votes let almost every average
# pass. `just-kept` knows G and the rule, and does the most harm with which it is still kept.
study: selection
description: The model's accuracy under one malicious hospital of four, with the plain mean and with selection.
fidelity: learning
seed: 42

base: selection
scenario:
  data: {redraw: true}
  training: {baselines: none}
  signature: Ed25519
  faults: []

sweep:
  attack:
    none: {faults: []}
    sign flip: {faults: [{kind: poison, hospital: last, attack: sign-flip, factor: 3}]}
    just kept: {faults: [{kind: poison, hospital: last, attack: just-kept}]}
  rule:
    mean: {selection: none}
    selection: {selection: {}}

question: {kind: mean, of: test_score}
replications: 8

expect:
  - {where: {attack: sign flip, rule: mean}, less_than: {where: {rule: selection}}, by: 10 %, based_on: interval}
