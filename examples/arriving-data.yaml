# Four hospitals start with a tenth of the images, and the rest arrives over five more years. They either take up the new
# blocks or stay with the first. T grows in both cases, so with drift it moves away from the first block.
study: arriving-data
description: Test accuracy with and without the records that arrive later, with and without drift.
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
  signature: Ed25519

sweep:
  drift:
    no drift: {data.arrivals.drift: {scanner: 0.0}}
    scanners: {data.arrivals.drift: {scanner: 0.1}}
    population: {data.arrivals.drift: {population: 50 %}}
  blocks:
    first only: {data.arrivals.used: false}
    all: {data.arrivals.used: true}

question: {kind: mean, of: test_score}
replications: 10
batch: 10

expect:
  - where: {drift: no drift, blocks: all}
    more_than: {where: {drift: no drift, blocks: first only}}
    by: 5 %
    based_on: interval
