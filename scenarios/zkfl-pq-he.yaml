# The construction of ZKFL-PQ (arXiv 2603.03398): homomorphic encryption, norm proofs, ML-KEM and ML-DSA, here
# on every parameter and under a joint key. From round 4 on, hospital-4 submits noise of N(0, 50^2); its proof is
# invalid and convicts it.
#
# Updates are hidden from outsiders and from members that follow the protocol, NOT from a malicious member.
# Nothing proves that a ciphertext is well formed or holds the proven update. After its last round the run
# carries out both cheats with its own keys. `zkfl-pq` masks updates instead, and has neither weakness.
scenario: zkfl-pq-he
description: The construction of the ZKFL-PQ paper under a joint key; it stops the paper's attack, but not a malicious member.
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

proof: {norm_bound: 5.0, rounding: unbiased}  # rounding toward zero would shrink the updates of so large a model

protection: {transport: hybrid, aggregation: he-threshold, trust: B}

signature: ML-DSA-65

faults:
  - {kind: poison, hospital: last-1, attack: gaussian, sigma: 50, from_round: 4, forges: true}
