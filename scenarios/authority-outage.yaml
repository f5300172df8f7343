# The alternative to voting in Macq 2021: one authority checks every candidate and decides alone. It is fast, but
# a single point of failure; `scp-honest` tolerates the crash of any hospital.
scenario: authority-outage
description: A single authority decides every round; when it crashes, the coalition stops.
seed: 42
rounds: 6
hospitals: 5

protocol:
  name: authority
  authority: hospital-1

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

faults:
  - {kind: crash, hospital: hospital-1, at: 200 ms}

expect:
  termination: violated
