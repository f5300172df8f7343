# A fork is worth g to an attacker, who must pay each accomplice a bribe b, the reward r for betrayal, and its lost
# deposit. The runs measure who is convicted by the protocol's own messages.
# Theory: m = 2q - n hospitals fork and all are convicted, so the least deposit is g / m - b - r. Fewer cannot fork,
# and a larger coalition exposes only m of its members.
study: rational-hospitals
description: The least deposit at which no coalition gains by a fork, with bribes and a reward for betrayal.
fidelity: protocol
seed: 42

scenario:
  rounds: 1
  time_limit: 20 s
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}

sweep:
  agreement:
    authority: {protocol: {name: authority, authority: hospital-1}}
    simple majority: {protocol: {name: majority, rule: majority}}
    pbft: {protocol.name: pbft}
    scp: {protocol.name: scp}
  faulty.incentives.reward: [0, 150]
  hospitals: [7, 10, 13]

faulty:
  count: {from: 1, to: 6}
  fault: {kind: split}
  incentives: {gain: 1200, bribe: 50, deposit: 100}

verdicts: {asked: false}
question: {kind: mean, of: least_deposit}
replications: 10

expect:
  - means: theory
