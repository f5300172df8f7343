# Let q equal verdicts decide. Then q colluders can accept any model, n - q + 1 can reject any model, and 2q - n
# that equivocate and control the network can fork the ledger. A larger q makes the first and the last harder, and
# the second easier.
study: voting-coalitions
description: How many colluding hospitals it takes to accept a bad model, reject a good one, or fork the ledger.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 1 min
  protocol: {name: majority}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  power:
    accept:
      faulty.fault: {kind: bias, verdict: accept}
      question.of: judgement
      verdicts.good: 0 %      # every honest hospital rejects the candidate
    refuse:
      faulty.fault: {kind: bias, verdict: reject}
      question.of: judgement
    fork:
      faulty.fault: {kind: split}
      question.of: agreement
  protocol.rule: [majority, two-thirds]
  hospitals: [4, 5, 6, 7, 8, 9, 10, 11, 12, 13]

faulty: {fault: {kind: split}}      # each power sets its own

question: {kind: threshold}
replications: 30
batch: 10

expect:
  - thresholds: theory
