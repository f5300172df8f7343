# The experiment of ZKFL-PQ (arXiv 2603.03398): five clients, and one that sends noise of N(0, 50^2) from
# round 4 on. Its data, model and training, over seeds and learning rates where the paper has one of each.
# `standard` is its federated learning without a defence. `ours` proves every parameter, and hides it.
study: zkfl-pq
description: The attack of the ZKFL-PQ paper on plain averaging, and on masked and proven updates.
fidelity: full
seed: 42

scenario:
  rounds: 6
  hospitals: 5
  data: {source: zkfl-pq, partition: dirichlet, alpha: 0.5, global_fraction: 5 %, prepare: {scale: false}}
  model: {kind: mlp, hidden: [128, 64], start: he}
  training: {scheme: fedavg, epochs: 3, batch_size: 32}
  validation: {checks: []}
  signature: Ed25519

sweep:
  protocol:
    standard:
      faults: [{kind: poison, hospital: hospital-4, attack: gaussian, sigma: 50, from_round: 4}]
    ours:
      proof.norm_bound: 5.0
      protection: {aggregation: masking, transport: hybrid, trust: C}
      faults: [{kind: poison, hospital: hospital-4, attack: gaussian, sigma: 50, from_round: 4, forges: true}]
  training.learning_rate: [0.01, 0.03, 0.1]

question: {kind: mean, of: test_score}
replications: 20
batch: 1

# After the cells: the paper's tables next to ours, and its own protocol under stronger attackers.
appendix: {kind: zkfl-pq}

expect:
  - {where: {protocol: standard}, of: test_score, at_most: 60 %}
  - {where: {protocol: ours}, of: test_score, at_least: 95 %}
  - {where: {protocol: ours}, of: detection_rate, at_least: 100 %}
  - {where: {protocol: ours}, of: false_alarm_rate, at_most: 0 %}
