# An ensemble under its worst backdoor attack. ensemble.py states the guarantee and the costs.
#   tclearn run examples/ensemble.yaml --allow-code
scenario: ensemble
description: Seven hospitals each train one member of an ensemble; two of them attack.
hospitals: 7
rounds: 10
data: {source: breast-cancer}
model: {kind: module, file: ensemble.py}
training: {scheme: fedavg, loop: ensemble.py}
combination: {rules: [ensemble.py], declared_faulty: 2}
validation: {checks: []}   # attackers could otherwise have every round rejected
faults:
  - kind: poison
    hospital: [2, 3]
    attack: ensemble.py:insist
    trigger: {mean fractal dimension: 3.25, symmetry error: 3.77, fractal dimension error: 3.13}
    called: benign
expect: {containment: any}   # the poison enters the model, but only the attackers' own members
