# Experts' ratings are recorded on the ledger, signed by their hospitals. Six experts rate three models, four of
# them by the score on their own patients. hospital-3 and hospital-6 rate poor models high and the best one low.
# They shift the mean, but hardly the median: `tclearn ledger opinions RUN`.
scenario: opinions
description: Six experts rate three models, two of them dishonestly; the median rating stays close to the truth.
seed: 42
rounds: 7
hospitals: 6

training: {epochs: 1, learning_rate: 0.03}
signature: Ed25519

notices:
  - {kind: opinion, hospital: hospital-1, from_round: 1}
  - {kind: opinion, hospital: hospital-2, from_round: 1}
  - {kind: opinion, hospital: hospital-3, from_round: 1, rating: 100 %}
  - {kind: opinion, hospital: hospital-4, from_round: 1}
  - {kind: opinion, hospital: hospital-5, from_round: 1}
  - {kind: opinion, hospital: hospital-6, from_round: 1, rating: 100 %}
  - {kind: opinion, hospital: hospital-1, from_round: 4}
  - {kind: opinion, hospital: hospital-2, from_round: 4}
  - {kind: opinion, hospital: hospital-3, from_round: 4, rating: 100 %}
  - {kind: opinion, hospital: hospital-4, from_round: 4}
  - {kind: opinion, hospital: hospital-5, from_round: 4}
  - {kind: opinion, hospital: hospital-6, from_round: 4, rating: 100 %}
  - {kind: opinion, hospital: hospital-1, from_round: 7}
  - {kind: opinion, hospital: hospital-2, from_round: 7}
  - {kind: opinion, hospital: hospital-3, from_round: 7, rating: 5 %}
  - {kind: opinion, hospital: hospital-4, from_round: 7}
  - {kind: opinion, hospital: hospital-5, from_round: 7}
  - {kind: opinion, hospital: hospital-6, from_round: 7, rating: 5 %}
