study: halts
scenario: {rounds: 1, hospitals: 4, time_limit: 1 min, protocol: scp}
faulty: {count: [1, 2], fault: {kind: silence}}
question: {kind: rate, of: halt}
replications: 2
