# hospital-6 joins, hospital-1 leaves, and hospital-2 rotates its voting key. hospital-5 trains on corrupt labels,
# is quarantined, and is readmitted once they are repaired. Each change is voted on and applies from the next
# slot. The audit checks each slot against the membership of that slot.
scenario: members-change
description: Hospitals join, leave, rotate keys, and are quarantined and readmitted while training continues.
seed: 42
rounds: 12
hospitals: 6

protocol: {quarantine_after: 1}

notices:
  - {kind: join, hospital: last, from_round: 2, reason: opens its registry}
  - {kind: leave, hospital: hospital-1, from_round: 4, reason: merges with another}
  - {kind: rotate, hospital: hospital-2, from_round: 5, reason: keys are changed each year}
  - {kind: return, hospital: last-1, from_round: 8, reason: its labels are repaired}

faults:
  - {kind: poison, hospital: last-1, attack: label-flip, until_round: 8}
