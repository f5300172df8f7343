# A single vote cannot recover from a split. hospital-5 runs twice under one key and, as the leader after the last
# round, proposes two valid end blocks. Each hospital votes for the first that it receives. The honest votes
# split, and the slot stays undecided: safety holds, liveness does not. SCP and PBFT vote again and finish:
# `--set protocol.name=scp`.
scenario: two-faced-leader
description: An equivocating leader splits the votes under single-vote majority; safety holds, the run never finishes.
seed: 5
rounds: 4
hospitals: 5

protocol:
  name: majority
  rule: two-thirds

network:
  latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
  tcp: false             # the two proposals race, so neither may queue behind the other
  uplink: unlimited

faults:
  - {kind: twin, hospital: last}

expect:
  termination: violated
