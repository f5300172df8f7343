# A custom rule, attack and check, all in one file:
#   tclearn run examples/learning.yaml --allow-code
scenario: learning
description: Seven hospitals combine updates by a custom rule; two of them collude.
hospitals: 7
rounds: 5
training: {scheme: fedavg}
combination: {rules: [learning.py], declared_faulty: 2}
validation: {checks: [global, learning.py]}
faults:
  - {kind: poison, hospital: hospital-6, attack: learning.py}
  - {kind: poison, hospital: hospital-7, attack: learning.py}
expect: {containment: violated} # their updates are combined with the others; the rule outweighs them
