# Messages and the files next to the ledger are encrypted, but with X25519 as the only key exchange. An attacker
# who records the traffic can decrypt all of it once X25519 is broken: see `tclearn sees` with `--breaks
# x25519=YEAR`. With transport `hybrid`, ML-KEM-768 must be broken as well.
scenario: harvest-now
description: Messages use classical encryption only; whoever records them can decrypt them once X25519 is broken.
seed: 42
rounds: 3
hospitals: 4

training:
  scheme: fedavg

protection:
  transport: classical
  trust: B
