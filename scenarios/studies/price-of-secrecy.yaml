# Robust rules need single updates, which secure aggregation hides. The remaining defence is a norm bound, proven
# in zero knowledge. What does that cost in robustness and in time? One of seven hospitals attacks from round 2
# on, within the bound if there is one.
study: price-of-secrecy
description: What secure aggregation costs in robustness, latency and traffic.
fidelity: full
seed: 42

scenario:
  rounds: 6
  hospitals: 7
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  validation: {score: balanced-accuracy}
  signature: Ed25519
  network: {tcp: false, uplink: unlimited}    # the times count computing and latency, and not size

sweep:
  updates:
    'clear, mean': {training.scheme: fedavg}
    'clear, robust rules': {combination: {declared_faulty: 1}, admission: {}}
    'clear, proven': {proof: {norm_bound: 0.5}}
    'hidden, proven': {proof: {norm_bound: 0.5}, protection: {aggregation: masking}}
  attack:
    none: {faults: []}
    turned update x20: {faults: [{kind: poison, hospital: hospital-7, attack: sign-flip, factor: 20, from_round: 2}]}
    backdoor:
      faults:
        - {kind: poison, hospital: hospital-7, attack: backdoor, trigger: {pixel-0: 5}, called: healthy, factor: 5, from_round: 2}

question: {kind: mean, of: test_score, against: {attack: none}}
replications: 12
batch: 1

# A bound limits a large-norm attack and a backdoor, but robust rules with filters do better against both.
# A masked round takes two blocks.
expect:
  - {where: {updates: 'clear, robust rules'}, of: test_gain, at_least: 2 %, based_on: interval}
  - {where: {updates: 'hidden, proven', attack: turned update x20}, less_than: {where: {updates: 'clear, robust rules'}}, based_on: interval}
  - where: {updates: 'hidden, proven', attack: backdoor}
    of: trigger_rate
    more_than: {where: {updates: 'clear, robust rules'}}
    less_than: {where: {updates: 'clear, mean'}}
    based_on: interval
  - {where: {updates: 'hidden, proven', attack: none}, of: round_us, more_than: {where: {updates: 'clear, mean'}}, based_on: interval}
