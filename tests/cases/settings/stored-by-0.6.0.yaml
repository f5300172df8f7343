study: case
description: ''
fidelity: learning
seed: 42
scenario:
  secrets: seed
  rounds: 3
  hospitals:
  - hospital-1
  - hospital-2
  - hospital-3
  - hospital-4
  tags: {}
  protocol:
    name: scp
    arguments: {}
    rule: two-thirds
    quorum_sets: {}
    quarantine_after: 3
    proposal_timeout: 5 s
    vote_timeout: 5 s
    round_timeout: 1 s
    catch_up: 2 s
  task: classification
  data:
    source: ward.csv
    redraw: false
    label: outcome
    targets: []
    event: []
    censored: []
    findings:
      present: []
      absent: []
    test: {}
    time_series: false
    missing:
      values: []
      where: {}
      drop_rows: []
    columns:
      drop: []
      categories: []
      limits: []
      units: {}
      dates: {}
    merge: {}
    prepare:
      fit: global
      impute: median
      indicators: true
      scale: true
    partition: iid
    wards: 1
    global_fraction: 20 %
    test_fraction: 20 %
    root_fraction: 0 %
    local_fraction: 25 %
    expert_fraction: 0 %
    random_salts: false
    semantics: 5
  model:
    kind: logistic
  training:
    scheme: fedavg
    fraction: 100 %
    pipeline: false
    epochs: 5
    steps: 10
    batch_size: 16
    optimizer: sgd
    learning_rate: 0.1
    weight_decay: 0.0
    momentum: 0.0
    prox: 0.0
    device: cpu
    baselines: none
  validation:
    score: accuracy
    epsilon_global: 3 %
    epsilon_local: 20 %
    checks:
    - global
    - local
    - step
  network:
    graph: complete
    latency:
      distribution: lognormal
      mean: 40 ms
      deviation: 10 ms
    bandwidth: unlimited
    uplink: unlimited
    uplinks: {}
    relays_when_crashed: true
    loss: 0 %
    retransmit: 200 ms
    duplication: 0 %
    order: free
    reordering: 0 %
  ledger:
    checkpoint_every: 5
  faults: []
  notices: []
  withdraw: []
  signature: ML-DSA-65
  costs: default
  time_limit: 1 h
sweep:
  split:
    even: {}
    skewed:
      data:
        partition: dirichlet
        alpha: 0.5
question:
  kind: mean
  of: test_score
  is: held
  quantile: 50 %
  confidence: 95 %
  interval: wilson
  search: bisection
  adversaries: []
replications: 3
replications_where: []
batch: 10
expect: []
