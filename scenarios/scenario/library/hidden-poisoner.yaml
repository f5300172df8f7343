# hospital-4 keeps to the bound of norms, and turns its hidden update round. Everybody sees that the mean of
# all updates does harm, and refuses it; nobody can say whose fault it is. Round after round is lost, and no
# hospital is quarantined: this is what it costs that nobody sees a single update.
scenario: hidden-poisoner
description: A hospital poisons its masked update within the norm bound; every round is rejected, and it cannot be identified.
seed: 42
rounds: 5
hospitals: 5

training:
  scheme: fedavg

proof:
  norm_bound: 4.0

protection:
  aggregation: masking

faults:
  - {kind: poison, hospital: last-1, attack: sign-flip, factor: 20, from_round: 3}

expect: {learning: violated}
