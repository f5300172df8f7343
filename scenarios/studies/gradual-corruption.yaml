# All hospitals begin honestly. An attacker partitions the network and steals one key every 20 s, from hospitals that
# have already voted, to vote again on the other side.
# Theory: the ledger forks if and only if the partition outlasts the theft of 2q - n keys.
study: gradual-corruption
description: How long a partition must last for an attacker who corrupts hospitals during the run to fork the ledger.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 5 min
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  protocol.name: [pbft, scp]
  hospitals: [4, 7, 10]
  faulty.corruption.heal: [35 s, 55 s, 75 s, 95 s]

faulty:
  count: [4]                  # the most keys that the attacker steals
  fault: {kind: split}
  corruption: {every: 20 s, heal: 35 s}
  incentives: {bribe: 200, deposit: 50}

verdicts: {asked: false}
question: {kind: rate, of: agreement}
replications: 30

expect:
  - rates: theory
