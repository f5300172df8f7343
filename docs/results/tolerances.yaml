# Copy this file next to heart.csv (FLamby's Fed-Heart-Disease), and glow.csv and burn.csv (Hosmer, Lemeshow and
# Sturdivant, 2013; R package aplore3). All other settings are defaults; the attacker is the last hospital.
study: tolerances
description: The default tolerances of the vote against `auto`, with and without an attacker.
fidelity: learning
seed: 7

scenario:
  training: {baselines: none}
  signature: Ed25519

sweep:
  table:
    breast cancer: {data.source: breast-cancer}
    heart: {hospitals: by-site, data: {source: heart.csv, label: disease, patient: each-row, site: site, columns: {drop: [fold]}}}
    GLOW: {hospitals: by-site, data: {source: glow.csv, label: FRACTURE, patient: each-row, site: SITE_ID, columns: {drop: [SUB_ID, PHY_ID]}}}
    burns: {data: {source: burn.csv, label: DEATH, patient: each-row, columns: {drop: [ID, FACILITY]}}}
  training.scheme: [sequential, fedavg]
  attack:
    none: {}
    sign-flip: {faults: [{kind: poison, hospital: last, attack: sign-flip}]}
    within: {faults: [{kind: poison, hospital: last, attack: within}]}
  tolerance:
    fixed: {validation: {epsilon_global: 3 %, epsilon_local: 20 %}}
    auto: {validation: {epsilon_global: auto, epsilon_local: auto}}

question: {kind: mean, of: test_score, against: {tolerance: fixed}}
replications: 10
