# Two hospitals crash one after the other and lose their memory. Each recovers its ledger and its signed
# statements from disk, fetches the missing blocks and verifies their certificates. It never contradicts a
# statement that it signed before the crash.
scenario: crash-recover
description: Two hospitals crash, recover from disk and catch up.
seed: 42
rounds: 12
hospitals: 4

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: crash, hospital: hospital-2, at: 1 s, recover: 8 s}
  - {kind: crash, hospital: hospital-3, at: 10 s, recover: 14 s}
