# With how many faulty hospitals does a coalition of sixteen still decide in time, if they are the ones
# that would lead? Theory bears five of them, whenever. Each protocol waits for one after the other
# before an honest one leads: PBFT twice as long each time, SCP a little longer.
study: liveness
description: How many faulty leaders a coalition tolerates, by fault, timeout and time limit.
fidelity: protocol
seed: 42

scenario:
  hospitals: 16
  rounds: 1
  protocol: {rule: two-thirds}
  network:
    latency: {distribution: lognormal, mean: 40 ms, deviation: 10 ms}
    gst: 2 s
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

# With time enough nothing below the bound stops anybody. What is in time depends on the timeouts.
expect:
  - thresholds: {where: {time_limit: 10 min}, located: never}
  - thresholds: {where: {time_limit: 1 min, protocol.name: scp}, located: never}
