# This coalition checks only the integrity of a candidate's file, so it accepts the poisoned model of hospital-5
# in round 5. From round 7 on, hospital-2 validates the accepted models again, finds the bad one and requests a
# rollback. The others verify this and continue from the good model. The withdrawn blocks stay on the ledger.
scenario: contained
description: A poisoned model is accepted, detected two rounds later and rolled back.
seed: 42
rounds: 9
hospitals: 5

validation: {checks: []}

notices:
  - {kind: roll-back, hospital: hospital-2, from_round: 7, reason: worse on our patients}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, factor: 4, until_round: 5}

expect: {containment: violated}
