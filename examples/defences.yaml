# Compares three defences under three attacks, over five seeds. Save the scenario that `tclearn data check` prints for
# your data as starter.yaml, next to this file. Then run: tclearn study defences.yaml
study: defences
base: starter.yaml
fidelity: learning
sweep:
  defence:
    mean: {selection: none}
    median: {selection: none, combination.rules: [median]}
    selection: {selection: {}}
  attack:
    none: {faults: []}
    sign flip: {faults: [{kind: poison, hospital: last, attack: sign-flip, factor: 3}]}
    a little: {faults: [{kind: poison, hospital: last, attack: a-little}]}
    just kept: {faults: [{kind: poison, hospital: last, attack: just-kept}]}
question: {kind: mean, of: test_score}
replications: 5
