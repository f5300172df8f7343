# TCLearn-A publishes the model, B keeps it within the coalition, and C also hides each update from the other
# members (our reading of the abstract of Lugan et al., 2019). The eight variants after them switch the three tiers
# of ZKFL-PQ on and off: transport, norm proofs, secure aggregation. Secure aggregation needs proofs, because the
# sum is checked against their commitments; so it appears in its two forms instead of with and without proofs.
study: tclearn-levels
description: Who reads what, accuracy and cost for TCLearn-A, -B and -C, and by transport, proofs and aggregation.
fidelity: full
seed: 42

scenario:
  rounds: 3
  hospitals: 5
  training: {scheme: fedavg}
  network: {tcp: false, uplink: unlimited}    # the times count computing and latency, and not size

sweep:
  protection:
    TCLearn-A: {protection: {trust: A}}
    TCLearn-B: {protection: {trust: B, transport: hybrid}}
    TCLearn-C: {proof.norm_bound: 3, protection: {trust: C, transport: hybrid, aggregation: masking}}
    nothing: {training.scheme: fedavg}
    proofs: {proof.norm_bound: 3}
    proofs + masks: {proof.norm_bound: 3, protection: {aggregation: masking}}
    proofs + joint key: {proof.norm_bound: 3, protection: {aggregation: he-threshold}}
    transport: {protection: {transport: hybrid}}
    transport + proofs: {proof.norm_bound: 3, protection: {transport: hybrid}}
    transport + proofs + masks: {proof.norm_bound: 3, protection: {transport: hybrid, aggregation: masking}}
    transport + proofs + joint key: {proof.norm_bound: 3, protection: {transport: hybrid, aggregation: he-threshold}}

question: {kind: mean, of: test_score}
replications: 3
batch: 1
appendix: {kind: observers}

# Protection costs time and traffic, and no accuracy.
expect:
  - {of: test_score, at_least: 92 %}
  - {where: {protection: TCLearn-C}, of: bytes, more_than: {where: {protection: TCLearn-B}}}
