# How many attackers does each quorum rule withstand? With quorums of q among n hospitals, 2q - n fork the ledger,
# n - q + 1 halt it, and q vote a poisoned model in. No model is trained: every honest hospital rejects the poison.
study: failure-curves
description: Forks, halts and accepted poison by the share of attackers, for three quorum rules.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {name: scp}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited

sweep:
  hospitals: [7, 10]
  protocol.rule: [1/2, 2/3, 3/4]
  failure:
    fork:
      faulty.fault: {kind: split}
      question.of: fork
    halt:
      faulty.fault: {kind: silence}
      faulty.placement: random
      question.of: halt
    poison:
      faulty.fault: {kind: poison, attack: sign-flip, accepts: true}
      faulty.placement: first     # the first hospital proposes the model
      question.of: judgement

faulty: {count: all}
question: {kind: rate, is: violated}
replications: 10

expect:
  - rates: theory
