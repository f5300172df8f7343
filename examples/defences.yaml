# Compares three defences under three attacks, over five seeds. Run it with `tclearn study defences.yaml`.
# For your own data, replace the starter.yaml next to this file by the scenario that `tclearn data check` prints.
study: defences
base: starter.yaml
scenario: {training.scheme: fedavg}   # these defences compare the updates of one round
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
