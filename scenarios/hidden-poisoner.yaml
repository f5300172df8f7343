# From round 3, hospital-4 reverses its masked update and stays within the norm bound. The model is rejected, and a
# search begins: every hospital must prove that its update does not go against the gradient on G. hospital-4 cannot,
# and is suspended as a suspect; no update is opened. Without `search`, every round from the third is lost.
scenario: hidden-poisoner
description: A hospital poisons its masked update within the norm bound; direction proofs expose it, and learning goes on.
seed: 42
rounds: 6
hospitals: 5

training:
  scheme: fedavg

proof:
  norm_bound: 4.0

protection:
  aggregation: masking
  search: {rounds: 10}

faults:
  - {kind: poison, hospital: last-1, attack: sign-flip, factor: 20, from_round: 3}
