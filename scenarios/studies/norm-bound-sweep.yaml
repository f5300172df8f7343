# The norm bound tau is varied together with the learning rate and the number of attackers. From round 2 on an
# attacker submits noise of N(0, 50^2) with a forged proof, as in ZKFL-PQ. In the last variant it flips the sign
# of its update and stays within the bound. The learning rate affects honest updates, so the attacks use only one.
study: norm-bound-sweep
description: False positives and detection rate by norm bound, learning rate and number of attackers.
fidelity: full
seed: 42

scenario:
  rounds: 3
  hospitals: 5
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, learning_rate: 0.1}
  proof: {norm_bound: 1.0}
  signature: Ed25519

sweep:
  proof.norm_bound: [0.5, 1.0, 2.0]
  case:
    rate 0.01: {training.learning_rate: 0.01}
    rate 0.03: {training.learning_rate: 0.03}
    rate 0.1: {training.learning_rate: 0.1}
    one attacker:
      faults:
        - {kind: poison, hospital: hospital-5, attack: gaussian, sigma: 50, from_round: 2, forges: true}
    four attackers:
      time_limit: 20 s        # convicted members block further evidence, so the run never ends
      faults:
        - {kind: poison, hospital: hospital-2, attack: gaussian, sigma: 50, from_round: 2, forges: true}
        - {kind: poison, hospital: hospital-3, attack: gaussian, sigma: 50, from_round: 2, forges: true}
        - {kind: poison, hospital: hospital-4, attack: gaussian, sigma: 50, from_round: 2, forges: true}
        - {kind: poison, hospital: hospital-5, attack: gaussian, sigma: 50, from_round: 2, forges: true}
    one within the bound:
      faults:
        - {kind: poison, hospital: hospital-5, attack: sign-flip, factor: 20, from_round: 2}

question: {kind: mean, of: honest_over_rate}
replications: 8
batch: 1

# The same bound affects no honest update at one learning rate, and most at another. Longer updates are clipped and
# still count. All forged proofs are detected. An attack within the bound mostly passes, and costs accuracy.
expect:
  - {where: {case: rate 0.01, proof.norm_bound: [1.0, 2.0]}, of: honest_over_rate, at_most: 5 %}
  - {where: {case: rate 0.1, proof.norm_bound: [0.5, 1.0]}, of: honest_over_rate, at_least: 20 %, based_on: interval}
  - where: {case: rate 0.1, proof.norm_bound: 1.0}
    of: honest_over_rate
    more_than: {where: {case: rate 0.01}}
    by: 10 %
    based_on: interval
  - {where: {case: [one attacker, four attackers]}, of: detection_rate, at_least: 100 %}
  - {where: {case: [rate 0.1, one attacker], proof.norm_bound: 1.0}, of: test_gain, at_least: 0 %, based_on: interval}
  - {where: {case: one within the bound}, of: detection_rate, at_most: 20 %}
  - {where: {case: one within the bound}, of: test_score, less_than: {where: {case: rate 0.1}}, based_on: interval}
