# tclearn run moon.yaml --allow-code
scenario: moon
description: MOON, a method in which each hospital remembers its last model.
rounds: 5
hospitals: 4
data: {partition: dirichlet, alpha: 1.0}
model: {kind: module, file: moon.py}
training: {scheme: fedavg, loop: moon.py, epochs: 2}
