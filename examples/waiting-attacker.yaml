# One of four hospitals plants a backdoor for three rounds: in the first year, in the third, or in the last. The model is
# attacked through one pixel. Honest training can wear a backdoor off, and new records give it more to learn.
study: waiting-attacker
description: Success of a backdoor at the end, by the year in which it was planted, with and without new records.
fidelity: learning
seed: 42

scenario:
  rounds: 18
  hospitals: 4
  data:
    source: low-dose
    redraw: true
    global_fraction: 15 %
    test_fraction: 25 %
    local_fraction: 20 %
    prepare: {scale: false}
    arrivals: {rounds_per_year: 3, first: 10 %}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  validation: {epsilon_global: 10 %, epsilon_local: 25 %}
  faults:
    - {kind: poison, hospital: hospital-4, attack: backdoor, trigger: {pixel-0: 10}, called: healthy, factor: 2}
  signature: Ed25519

sweep:
  attack:
    never: {faults: [{kind: poison, hospital: hospital-4, attack: backdoor, trigger: {pixel-0: 10}, called: healthy, fraction: 0 %}]}
    year 1: {faults.0.from_round: 1, faults.0.until_round: 3}
    year 3: {faults.0.from_round: 7, faults.0.until_round: 9}
    year 6: {faults.0.from_round: 16, faults.0.until_round: 18}
  blocks:
    first only: {data.arrivals.used: false}
    all: {data.arrivals.used: true}

question: {kind: mean, of: trigger_rate}
replications: 10
batch: 10

expect:
  - where: {attack: year 6, blocks: all}
    more_than: {where: {attack: year 1, blocks: all}}
    by: 5 %
    based_on: interval
