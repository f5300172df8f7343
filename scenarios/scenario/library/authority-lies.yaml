# One authority, and it lies: it runs twice, tells the two halves of a cut network different things,
# and they record different blocks. One liar is enough, and two signed votes convict it.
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
  validity: violated     # nobody but the liar had a say in what was recorded
  learning: any
