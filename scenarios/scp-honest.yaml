# Seven hospitals run ten rounds without faults. Each requires more than two thirds of all, so the trust graph is
# flat. SCP nominates the outcome of a round, prepares it in a ballot and commits it.
scenario: scp-honest
description: "Baseline for SCP: seven honest hospitals, no faults."
seed: 42
rounds: 10
hospitals: 7

protocol:
  name: scp
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
