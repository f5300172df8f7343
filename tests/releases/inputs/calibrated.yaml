study: calibrated
scenario: {rounds: 1}
calibration: calibration.yaml
sweep:
  hospitals: [4, 5]
question: {kind: mean, of: latency_us}
replications: 4
