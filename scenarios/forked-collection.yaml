# Three of five hospitals run on both sides of a network partition, and exchange keys with each side separately.
# The ledger forks. Each side unmasks a sum with one honest update, which the attackers recover by subtracting
# their own.
scenario: forked-collection
description: Three of five hospitals equivocate; the ledger forks, and honest updates are exposed.
seed: 42
rounds: 2
hospitals: 5

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking

faults:
  - {kind: split}

expect:
  agreement: violated
  confidentiality: violated
