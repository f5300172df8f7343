# How many faulty leaders can a coalition of sixteen tolerate and still decide in time? Without a time limit,
# theory says five. Each protocol times out on one faulty leader after the other. PBFT doubles its timeout each
# time, and SCP increases it a little.
study: liveness
description: How many faulty leaders a coalition tolerates, by fault, timeout and time limit.
fidelity: protocol
seed: 42

scenario:
  hospitals: 16
  rounds: 1
  protocol: {rule: two-thirds}
  network:
    tcp: false                # an ideal network, on which the size of a message costs no time
    uplink: unlimited
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
    gst: 7 s                  # under a silent leader, the first message leaves at 5 s
    before_gst: {latency: {distribution: lognormal, mean: 1 s, deviation: 1 s}}

sweep:
  protocol.name: [pbft, scp]
  leaders:
    silent: {faulty.fault: {kind: silence}}
    two-faced: {faulty.fault: {kind: equivocate}}
    twins: {faulty.fault: {kind: twin}}
  protocol.round_timeout: [500 ms, 2 s]
  time_limit: [15 s, 1 min, 10 min]

faulty:
  count: {from: 0, to: 5}
  fault: {kind: silence}      # each kind of leader sets its own
  placement: leaders

question: {kind: threshold, of: termination, level: 50 %}    # the median run decides in time
replications: 40
batch: 5

# With enough time, faults within the threshold never halt the coalition. The time needed depends on the timeouts.
expect:
  - thresholds: {where: {time_limit: 10 min}, at_least: 5}
  - thresholds: {where: {time_limit: 1 min, protocol.name: scp}, at_least: 5}
