study: old
description: ''
fidelity: protocol
seed: 42
scenario:
  secrets: seed
  rounds: 1
  hospitals:
  - leuven
  - ghent
  - liege
  - arlon
  - bruges
  - mons
  - namur
  tags:
    zone:
      south:
      - arlon
      - bruges
      - mons
      - namur
      north:
      - ghent
      - leuven
  protocol:
    name: scp
    arguments: {}
    rule: quorum-sets
    quorum_sets:
      default:
        threshold: 2
        validators:
        - leuven
        - ghent
        - liege
        inner_sets: []
    quarantine_after: 3
    proposal_timeout: 5 s
    vote_timeout: 5 s
    round_timeout: 1 s
    catch_up: 2 s
  task: classification
  data:
    source: breast-cancer
    redraw: false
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
    kind: mlp
    hidden:
    - 16
    start: uniform
  training:
    scheme: sequential
    fraction: 100 %
    pipeline: false
    epochs: 5
    batch_size: 16
    optimizer: sgd
    learning_rate: 0.1
    weight_decay: 0.0
    momentum: 0.0
    prox: 0.0
    device: cpu
    baselines: all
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
  time_limit: 2 min
sweep:
  case:
    groups:
      faulty:
        fault:
          kind: silence
        by: zone
        count:
        - 1
        placement: targeted
    whole:
      data:
        source: breast-cancer
      faulty:
        fault:
          kind: silence
        count:
        - 1
    slow:
      faulty.fault:
        kind: silence
      network.latency:
        distribution: constant
        value: 3 s
    star:
      faulty:
        fault:
          kind: crash
          at: 0 s
        count:
        - 1
        placement: targeted
      network.graph: star
      network.relays_when_crashed: false
    disjoint:
      faulty:
        fault:
          kind: split
        count:
        - 0
      question.of: agreement
      protocol.quorum_sets:
        default:
          threshold: 1
          validators:
          - leuven
          - ghent
faulty:
  count:
  - 0
  - 1
  placement: targeted
question:
  kind: threshold
  of: termination
  is: held
  quantile: 50 %
  confidence: 95 %
  interval: wilson
  search: every
  adversaries: []
replications: 1
replications_where: []
batch: 10
expect: []
