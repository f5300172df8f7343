study: s
description: ''
fidelity: learning
seed: 42
scenario:
  secrets: seed
  rounds: 10
  hospitals:
  - hospital-1
  - hospital-2
  - hospital-3
  - hospital-4
  - hospital-5
  - hospital-6
  - hospital-7
  - hospital-8
  - hospital-9
  - hospital-10
  tags: {}
  protocol:
    name: scp
    arguments: {}
    rule: two-thirds
    quorum_sets: {}
    quarantine_after: 3
    proposal_timeout: auto
    vote_timeout: auto
    round_timeout: auto
    catch_up: auto
  task: classification
  model:
    kind: mlp
    hidden:
    - 16
    start: uniform
  training:
    scheme: fedavg
    epochs: 3
  validation:
    score: accuracy
    epsilon_global: 3 %
    epsilon_local: 20 %
    checks:
    - global
    - local
    - step
  privacy:
    level: hospital
    epsilon: 2
  network:
    uplink: 1 Mbit/s
  ledger:
    checkpoint_every: 5
  faults: []
  notices: []
  withdraw: []
  signature: ML-DSA-65
  costs: default
  time_limit: auto
sweep:
  change:
    training:
      training:
        epochs: 2
    privacy:
      privacy:
        epsilon: 4
    rule:
      combination.rules:
      - median
    network:
      network:
        latency: 5 ms
    data:
      data:
        partition: dirichlet
        alpha: 1
question:
  kind: mean
  of: test_score
  quantile: 50 %
  confidence: 95 %
  interval: wilson
  search: bisection
  adversaries: []
replications: 100
replications_where: []
batch: 10
expect: []
