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
  data: {global_fraction: 15 %, test_fraction: 20 %}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  validation: {score: balanced-accuracy}
  signature: Ed25519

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
        - {kind: poison, hospital: hospital-7, attack: backdoor, trigger: {mean texture: 5}, called: benign, factor: 5, from_round: 2}

question: {kind: mean, of: test_score}
replications: 3
batch: 1

# A bound stops a large-norm attack as well as robust rules do, but passes a stealthy one that admission refuses.
# Masked rounds take two slots, and so longer than proven rounds in plaintext.
expect:
  - {where: {updates: ['clear, robust rules', 'clear, proven', 'hidden, proven'], attack: turned update x20}, at_least: 85 %}
  - where: {updates: 'hidden, proven', attack: backdoor}
    of: trigger_rate
    more_than: {where: {updates: 'clear, robust rules'}}
  - where: {updates: 'hidden, proven', attack: none}
    of: round_us
    more_than: {where: {updates: 'clear, mean'}}
