# The cases of tests/support/shown.py. One with a `file` has stored rows. One that is `like` another
# asks something else of those rows, with the overrides under `set`, or as an early `pass`.
# It may give all cells the rows of one `cell`, take many `copies` of them, or replace some `values`.

four-failures:
  file: |
    scenario: {hospitals: 4, rounds: 1, protocol: pbft, time_limit: 1 min}
    sweep:
      failure:
        fork: {faulty.fault: split, question.of: fork}
        halt: {faulty.fault: silence, question.of: halt}
        accept: {faulty.fault: {kind: bias, verdict: accept}, question.of: accept}
        reject: {faulty.fault: {kind: bias, verdict: reject}, question.of: reject}
    question: {kind: threshold}
    replications: 10
    expect:
      - thresholds: theory
      - thresholds: {where: {failure: fork}, located: 1}
      - thresholds: {where: {failure: fork}, at_least: 1, at_most: 1}
      - thresholds: {where: {failure: halt}, at_least: 1}
      - thresholds: {where: {failure: accept}, located: never}
      - {where: {failure: halt}, of: fork, at_most: 0 %}
early-pass: {like: four-failures, pass: 10}

silence:
  file: |
    scenario: {hospitals: 4, rounds: 1, protocol: pbft, time_limit: 1 min}
    sweep: {protocol: [pbft, scp]}
    faulty: {count: [0, 1, 2, 3, 4], fault: silence}
    question: {kind: rate, of: halt}
    replications: 4
    expect:
      - rates: theory
      - {where: {protocol: [pbft, scp]}, of: messages, at_least: 1}
      - {where: {faulty: 3}, of: halt, at_least: 50 %}
untried-numbers:
  like: silence
  set: [question.kind=threshold, 'faulty.count=[0, 3]', 'expect=[{thresholds: theory}]']
never-broken:
  like: silence
  set: ['question={kind: threshold, of: fork}', 'faulty.count=[0, 1]', 'expect=[{thresholds: {at_least: 1}}]']
against-theory:
  like: silence
  set: [question.kind=threshold, quorum=4, 'expect=[{thresholds: theory}]']
rates-against-theory: {like: silence, set: [quorum=4, 'faulty.count=[0, 1]']}
halted-judgement: {like: silence, set: [question.of=judgement, 'protocol=[pbft]']}
latency-of-halts:
  like: silence
  set:
    - 'question={kind: mean, of: latency_us, against: {protocol: pbft}}'
    - faulty.count=[0, 1, 2]
    - >-
      expect=[{at_most: 1 s}, {where: {faulty: 0}, at_least: 1 ms, based_on: interval}, {means: theory},
      {where: {protocol: pbft, faulty: [0, 1]}, less_than: {where: {protocol: scp}}, by: 1 ms, based_on: interval},
      {of: halt, at_most: 50 %}]
two-rows: {like: silence, set: ['question={kind: mean, of: messages}', faulty.count=0, 'expect=[]']}
noisy-order:
  like: silence
  set: ['question={kind: mean, of: latency_us, confidence: 99.9 %}', 'protocol=[pbft]', 'faulty.count=[0, 1]', 'expect=[]']
rare-quantile:
  like: silence
  set: ['question={kind: quantile, of: latency_us, quantile: 99 %}', 'faulty.count=[0, 2]', 'expect=[{at_most: 1 s}]']
paired-halts:
  like: silence
  set: ['question={kind: difference, of: halt, against: {faulty: 0}}', 'faulty.count=[0, 2]', 'expect=[]']
shown-to-hold: {like: silence, copies: 75, set: [question.kind=threshold, 'faulty.count=[0, 1, 2]']}
nearly-shown: {like: silence, copies: 74, set: [question.kind=threshold, 'faulty.count=[1, 2]', 'protocol=[pbft]']}
nothing-tried: {like: silence, set: [question.kind=threshold, faulty.count=0]}
nothing-acted: {like: silence, values: {idle_faults: {silence: 1}}, set: [question.kind=threshold, 'expect=[{thresholds: {at_least: 1}}]']}
nothing-broke:
  like: silence
  cell: 0001-f000
  set: [question.kind=threshold, 'sweep={hospitals: [4, 5], question.of: [fork, halt], protocol: [pbft, scp]}', 'faulty.count=[0, 3]']
nothing-decided: {like: silence, set: ['question={kind: mean, of: latency_us}', faulty.count=2, 'expect=[{where: {faulty: 0}, at_most: 1 s}]']}
forks-everywhere: {like: silence, values: {agreement: violated}, set: [question.of=fork]}
without-verdicts: {like: silence, set: ['question={kind: threshold, of: judgement, level: 90 %}', verdicts.asked=false, 'expect=[{thresholds: theory}]']}
own-properties:
  like: silence
  values: {properties: {always: {locked: false, sound: true}, sometimes: {fast: true, slow: false}}}
  set: [faulty.count=0]
alike-axes:
  like: silence
  cell: 0001-f002
  set: ['sweep={network.loss: [0 %, 1 %], network.before_gst.loss: [5 %]}', network.gst=1 s, faulty.count=2, 'expect=[{at_most: 0 %}]']
priced-forks:
  like: four-failures
  cell: 0001-f002
  values: {attack_cost: 20}
  set:
    - 'sweep={faulty.incentives.bribe: [10, 11]}'
    - 'faulty={count: 2, fault: split, incentives: {gain: 100, bribe: 0}}'
    - 'question={kind: mean, of: attack_cost}'
    - 'expect=[{means: theory}]'

lossy:
  file: |
    scenario: {hospitals: 4, rounds: 1, protocol: majority, time_limit: 3 s, network: {tcp: false, retransmit: never}}
    sweep: {network.loss: [0 %, 30 %, 90 %]}
    question: {kind: mean, of: latency_us}
    replications: 8
lossy-messages: {like: lossy, set: [question.of=messages, 'expect=[{at_least: 1}]']}
no-theory: {like: lossy, set: ['question={kind: rate, of: halt}', 'expect=[{where: {network.loss: 30 %}, rates: theory}]']}

idle-poison:
  file: |
    scenario: {hospitals: 7, rounds: 1, protocol: majority, faults: [{kind: crash, hospital: 7}]}
    verdicts: {good: 90 %, poisoned: 20 %}
    faulty: {count: [0, 3, 5], placement: random, fault: {attack: sign-flip, accepts: true}}
    question: {kind: mean, of: accepted_rate}
    replications: 10
idle-threshold: {like: idle-poison, set: ['question={kind: threshold, of: judgement}']}

adversaries:
  file: |
    scenario: {hospitals: 4, rounds: 1, protocol: pbft, time_limit: 1 min}
    question: {kind: threshold, of: fork, adversaries: [split, twins], budget: 4}

rules:
  file: |
    scenario: {hospitals: 5, rounds: 2, model: logistic, signature: Ed25519, validation: none}
    training: {scheme: fedavg, steps: 3, learning_rate: 0.1, baselines: none}
    sweep: {combination.rules: [mean, median]}
    faulty: {count: [0, 1, 4], fault: {attack: sign-flip, factor: 100}}
    question: {kind: mean, of: test_score}
    replications: 5
one-winner: {like: rules, set: ['faulty.count=[0, 1]', 'question.against={faulty: 0}']}
no-winner: {like: rules, set: [faulty.count=0]}
model-threshold: {like: rules, set: ['question={kind: threshold, of: model, margin: 10 %}']}
detection: {like: rules, set: [question.of=detection_rate]}
untrained: {like: rules, values: {accepted: 0}, set: [faulty.count=0]}
unscored: {like: rules, values: {test_score: null}, set: ['question={kind: threshold, of: model}']}
unlike-attackers:
  like: rules
  set: ['sweep={rule: {mean: {faulty.count: [0, 1]}, median: {combination.rules: [median]}}}']

cheats:
  file: |
    scenario: {hospitals: 5, rounds: 2, model: logistic, signature: Ed25519, validation: none}
    training: {scheme: fedavg, steps: 3, learning_rate: 0.1, baselines: none}
    sweep:
      attack:
        quiet: {faults: [{hospital: 5, attack: sign-flip, factor: 20}]}
        boasting: {faults: [{hospital: 5, attack: sign-flip, factor: 20, claims: 2}]}
        forging: {proof.norm_bound: 1, faults: [{hospital: 5, attack: sign-flip, factor: 20, forges: true}]}
    question: {kind: mean, of: test_score}
    replications: 2
cheat-beside-crash:
  file: |
    scenario: {hospitals: 5, rounds: 2, model: logistic, signature: Ed25519, validation: none}
    training: {scheme: fedavg, steps: 3, learning_rate: 0.1, baselines: none}
    faults: [{hospital: 5, attack: sign-flip, claims: 2}, {kind: crash, hospital: 4, recover: 1 ms}]
    question: {kind: mean, of: test_score}
    replications: 2
