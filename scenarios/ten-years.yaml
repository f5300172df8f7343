# Ten years of a hundred rounds each. Records arrive twice a year while the scanners drift. Hospitals join, leave, crash
# and change keys. Patients withdraw three times, and the coalition unlearns once. Two attacks are rejected at once; a
# backdoor passes, is found by the hospitals' own scan, and is recalled. The run takes minutes: stop it at any time,
# and continue with `tclearn run runs/ten-years --resume`.
scenario: ten-years
description: A thousand rounds with arriving records, drift, churn, withdrawn consent, attacks and a rollback.
seed: 42
rounds: 1000
hospitals: 6

data:
  source: ageing
  arrivals:
    rounds_per_year: 100
    blocks_per_year: 2
    first: 25 %
    drift: {scanner: 0.2, population: 20 %}

model: {kind: logistic}

training: {scheme: fedavg, epochs: 1, learning_rate: 0.05}

validation: {epsilon_global: 8 %}

protocol: {quarantine_after: 0}

recall: {every: 10, watch: [backdoor]}

ledger: {checkpoint_every: 50}

signature: Ed25519

withdraw:
  - {patients: 3 %, from_round: 220}
  - {patients: 10 %, hospital: hospital-2, from_round: 520}
  - {patients: 3 %, from_round: 820}

notices:
  - {kind: join, hospital: hospital-5, from_round: 130}
  - {kind: rotate, hospital: hospital-1, from_round: 270}
  - {kind: join, hospital: hospital-6, from_round: 420}
  - {kind: unlearn, hospital: hospital-2, from_round: 520}
  - {kind: rotate, hospital: hospital-3, from_round: 630}
  - {kind: leave, hospital: hospital-4, from_round: 780}

faults:
  - {kind: crash, hospital: hospital-3, at: 70 s, recover: 73 s}
  - {kind: poison, hospital: hospital-4, attack: nan, from_round: 340, until_round: 340}
  - kind: poison
    hospital: hospital-4
    attack: backdoor
    trigger: {nWBV: -5}
    called: nondemented
    fraction: 100 %
    factor: 5
    from_round: 716
    until_round: 725
  - {kind: poison, hospital: hospital-6, attack: gaussian, sigma: 50, from_round: 920, until_round: 920}

expect: {containment: violated}
