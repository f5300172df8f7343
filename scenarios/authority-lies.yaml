# The single authority equivocates: it runs twice and sends different votes to the two sides of a network
# partition, so they record different blocks. Its two signed votes convict it.
scenario: authority-lies
description: A single authority equivocates; the ledger forks, and its signatures identify it.
seed: 42
rounds: 3
hospitals: 5

protocol:
  name: authority
  authority: hospital-1

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: split}

expect:
  agreement: violated
  validity: violated     # no honest verdict supports the blocks
  learning: any
