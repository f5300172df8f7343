# hospital-3 flips the sign of its update, scales it by 20 and signs it with an invalid proof. The update is
# ignored, and the next leader records it as evidence. From then on hospital-3 neither leads nor contributes.
scenario: norm-proof-forged
description: A hospital submits a forged norm proof; the update is ignored and the hospital excluded.
seed: 42
rounds: 6
hospitals: 4

protocol:
  name: scp
  rule: two-thirds

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - kind: poison
    hospital: hospital-3
    attack: sign-flip
    factor: 20
    from_round: 2
    forges: true
