# Simulated time for proving and verifying, by the size of the model and the number of hospitals. Times come from
# the cost profile. Every hospital verifies every proof.
study: proof-cost
description: Computing time and traffic of norm proofs, by model size and number of verifying hospitals.
fidelity: full
seed: 42

scenario:
  rounds: 2
  training: {scheme: fedavg}
  signature: ML-DSA-65
  network: {tcp: false, uplink: unlimited}    # the times count computing and latency, and not size

sweep:
  parameters:
    "530": {model.hidden: [16]}
    "10,001": {model.hidden: [303]}
    "109,001": {model.hidden: [3303]}   # five more than in ZKFL-PQ
  hospitals: [4, 7, 10]
  proof:
    without: {training.scheme: fedavg}
    with: {proof.norm_bound: 1.0}

question: {kind: mean, of: round_us}
replications: 3
batch: 1

# Verification grows as n^2 - 1, so ten hospitals do six to seven times the work of four. Model size matters less:
# two hundred times the parameters take a third more time, and four to six times the bytes. Times from the
# cost profile and sizes of proofs are the same in every run, so they have no interval.
expect:
  - {where: {proof: without}, of: check_proof_us, at_most: 0 s}
  - where: {proof: with}
    more_than: {where: {proof: without}}
    by: 100 ms
    based_on: interval
  - where: {proof: with, hospitals: 10}
    of: check_proof_us
    more_than: {where: {hospitals: 4}}
    by: 5 s
  - {where: {proof: with, hospitals: 4}, of: prove_us, at_most: 1 s}
  - where: {proof: with, parameters: "109,001", hospitals: 4}
    of: proof_bytes
    at_most: 25000000
