# A third of the patients of hospital-2 withdraw their consent in round 3, and half of the rest in round 6. Each
# time the ledger records the number and the digest of the remaining records. Later updates that claim more
# records are not accepted, and the audit checks this from the ledger alone.
# This notice drops rows, not patients: see `patients-withdraw`.
scenario: consent-withdrawn
description: Patients withdraw consent; from the next round on their records are no longer used.
seed: 42
rounds: 9
hospitals: 4

training: {scheme: fedavg}

notices:
  - {kind: withdraw, hospital: hospital-2, from_round: 3, fraction: 33 %, reason: a letter to patients}
  - {kind: withdraw, hospital: hospital-2, from_round: 6, fraction: 50 %, reason: a new law}
