# Three of twelve hospitals attack. That is too few if all vote, but each block is decided by a committee that is
# drawn by lot. Theory: the attackers among k voters are hypergeometric. With a quorum of q = floor(2k/3) + 1,
# k - q + 1 of them halt the ledger, and 2q - k fork it.
study: committee-capture
description: How often a quarter of the hospitals halt or fork a ledger on which only a committee votes.
fidelity: full
seed: 42

scenario:                     # the smallest learning task, since only the ledger is of interest
  hospitals: 12
  rounds: 2
  protocol: {name: pbft}
  model: logistic
  signature: Ed25519
  training: {epochs: 1, baselines: none}
  validation: none
  ledger: {witnesses: 1}

sweep:
  protocol.voters: [4, 5, 7, 10]
  failure:
    halt:
      faulty.fault: {kind: silence}
      question.of: halt
    fork:
      faulty.fault: {kind: split}
      question.of: fork

faulty: {count: [3]}
question: {kind: rate, is: violated}
replications: 200
replications_where:
  - {where: {protocol.voters: 10}, count: 20}   # three attackers can capture no such committee

expect:
  - rates: theory
