# With how many hospitals does a custom adversary break a protocol?
#   tclearn study examples/adversary.yaml --allow-code
study: adversary
description: How many hospitals the adversaries of examples/adversary.py need to break Tendermint.
fidelity: protocol
scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {name: tendermint.py}
sweep:
  hospitals: [4, 7]
  adversary:
    two-faced:
      faulty.fault: {kind: adversary.py}
      question.of: agreement
    hunter:
      faulty.fault: {kind: adversary.py:Hunter}
      question.of: termination
faulty: {count: all, fault: {kind: silence}}
verdicts: {asked: false}
question: {kind: threshold}
replications: 60
replications_where:
  - {where: {adversary: hunter}, count: 300}    # termination holds after 299 runs
