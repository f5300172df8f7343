# All hospitals train in every round; the leader of the round averages their signed updates, weighted
# by the number of their patients, and puts the mean to the vote.
scenario: fedavg
description: "Baseline for federated averaging: five honest hospitals train in parallel."
seed: 42
rounds: 10
hospitals: 5

data:
  source: breast-cancer
  partition: dirichlet
  alpha: 1.0

model: {kind: logistic}

training:
  scheme: fedavg

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
