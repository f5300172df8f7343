study: thresholds
scenario: {rounds: 1, hospitals: 4, time_limit: 1 min}
sweep:
  protocol.name: [majority, pbft]
faulty: {count: all, fault: {kind: silence}}
question: {kind: threshold, of: termination}
replications: 20
expect:
  - thresholds: theory
