# The experiment of ZKFL-PQ (arXiv 2603.03398) with its data, model, training and attacker, and with tclearn's
# defences: ML-DSA signatures, hybrid post-quantum transport, every parameter masked, the norm proven. From round
# 4 on, hospital-4 submits noise of N(0, 50^2). The masked sum cannot be recovered, a dispute convicts hospital-4
# by its own signatures, and the others continue without it. `zkfl-pq-he` uses homomorphic encryption, as the
# paper does; `zkfl-pq-plain` has no defence. `tclearn study zkfl-pq` compares all three with the paper.
scenario: zkfl-pq
description: "The attack of the ZKFL-PQ paper on masked and proven updates: the attacker is identified, accuracy holds."
seed: 42
rounds: 10
hospitals: 5

data:
  source: zkfl-pq
  partition: dirichlet
  alpha: 0.5
  global_fraction: 5 %
  prepare: {scale: false}

model: {kind: mlp, hidden: [128, 64], start: he}

training: {scheme: fedavg, epochs: 3, batch_size: 32, learning_rate: 0.01}

proof: {norm_bound: 5.0}

protection: {transport: hybrid, aggregation: masking, trust: C, search: {}}

signature: ML-DSA-65

faults:
  - {kind: poison, hospital: last-1, attack: gaussian, sigma: 50, from_round: 4, forges: true}
