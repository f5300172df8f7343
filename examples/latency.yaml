# How long do protocols take? Compare custom and built-in protocols in one chart:
#   tclearn study examples/latency.yaml --allow-code
#   tclearn report studies/latency
study: latency
description: How long PBFT, SCP, Tendermint and HotStuff take to decide, for 4 to 13 hospitals.
fidelity: protocol
scenario:
  rounds: 5
  time_limit: 1 min
  network:
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
sweep:
  protocol.name: [pbft, scp, tendermint.py, hotstuff.py]
  hospitals: [4, 7, 10, 13]
question: {kind: mean, of: latency_us}
replications: 20
