# Seven hospitals share 14 votes. A hospital with w votes runs w nodes, which are faulty together; the attacker
# corrupts the largest hospitals first.
# Theory: a quorum has q = 10 votes. Hospitals with 2q - 14 = 6 votes fork the ledger, and 14 - q + 1 = 5 halt it.
study: weighted-votes
description: How many hospitals fork or halt a coalition whose votes are weighted, and what a fork costs.
fidelity: protocol
seed: 42

scenario:
  hospitals: [a, b, c, d, e, f, g, h, i, j, k, l, m, o]
  rounds: 1
  time_limit: 1 min
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  protocol.name: [pbft, scp]
  weights:
    2 2 2 2 2 2 2:
      tags: {owner: {h1: [a, b], h2: [c, d], h3: [e, f], h4: [g, h], h5: [i, j], h6: [k, l], h7: [m, o]}}
    4 3 2 2 1 1 1:
      tags: {owner: {h1: [a, b, c, d], h2: [e, f, g], h3: [h, i], h4: [j, k], h5: [l], h6: [m], h7: [o]}}
    6 2 2 1 1 1 1:
      tags: {owner: {h1: [a, b, c, d, e, f], h2: [g, h], h3: [i, j], h4: [k], h5: [l], h6: [m], h7: [o]}}
  aim:
    fork: {faulty.fault: {kind: split}, question.of: agreement}
    halt: {faulty.fault: {kind: silence}, question.of: termination, question.spare_timeouts: 8}

faulty:
  count: theory
  by: owner
  placement: targeted
  incentives: {bribe: 200, deposit: 50}

question: {kind: threshold}
replications: 60
replications_where:
  - {where: {aim: halt}, count: 300}

expect:
  - thresholds: theory
