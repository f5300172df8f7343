# Hospitals worldwide, on links of 2 Mbit/s that lose one packet in fifty. Latencies are measured ones, models
# take time to send, and TCP slows down and retransmits. Only the duration of the run changes.
scenario: slow-links
description: Hospitals worldwide on slow, lossy links; rounds take longer, agreement is unaffected.
seed: 42
rounds: 6
hospitals: 7

protocol:
  name: scp
  rule: two-thirds

network:
  regions: {preset: world}
  bandwidth: 2 Mbit/s
  loss: 2 %
