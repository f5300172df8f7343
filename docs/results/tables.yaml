# The table that the manual shows of each study.
#   caption   what the cells hold, unless the headings say so
#   title     the heading of the first column
#   heading   a pattern for the other headings
#   rows      the axes that label the rows
#   names     the page's words for some labels; a released study keeps its own, by which programs select rows
#   where     the values of axes that are shown
#   columns   an axis, or headings with values of axes and with `of`: a measure, `difference`, `worst`,
#             or the `fewest` faulty hospitals with a rate above 0
#   keep      further measures to keep
two-thirds:
  names: {silent: silent leaders, naysayers: rejecting a good model}
  caption: Faulty hospitals tolerated, by the size n of the coalition
  title: fault
  heading: "n={}"
  rows: [adversary]
  columns: hospitals
failure-curves:
  caption: The fewest attackers that caused each failure, in 10 runs with each number
  title: n and quorum rule
  rows: [hospitals, protocol.rule]
  columns:
    fork: {failure: fork, of: fewest}
    halt: {failure: halt, of: fewest}
    poison accepted: {failure: poison, of: fewest}
majority-is-not-two-thirds:
  caption: Faulty hospitals tolerated
  title: rule and fault
  heading: "n={}"
  rows: [protocol.rule, adversary]
  columns: hospitals
hierarchical-trust:
  caption: Faulty hospitals tolerated, of 12
  title: trust
  rows: [trust]
  columns: {"silent, targeted": {faults: targeted}, "silent, random": {faults: random}, equivocating: {faults: two-faced}}
weighted-votes:
  title: votes per hospital
  rows: [weights]
  keep: [attack_cost]
  columns: {equivocating tolerated: {aim: fork}, silent tolerated: {aim: halt}, cost of a fork: {aim: fork, of: attack_cost}}
rational-hospitals:
  caption: The least deposit that deters a fork
  title: protocol
  rows: [agreement]
  where: {faulty: 6, faulty.incentives.reward: 0, hospitals: 13}
  columns:
    n = 7: {hospitals: 7}
    n = 13: {}
    n = 13, reward 150: {faulty.incentives.reward: 150}
    cost of a fork, n = 13, deposit 100: {of: attack_cost}
gradual-corruption:
  caption: Percent of runs without a fork, by the length of the partition
  title: hospitals
  rows: [hospitals]
  columns:
    35 s: {faulty.corruption.heal: 35 s}
    55 s: {faulty.corruption.heal: 55 s}
    75 s: {faulty.corruption.heal: 75 s}
    95 s: {faulty.corruption.heal: 95 s}
    cost of a fork: {of: attack_cost}
weak-network:
  caption: Percent of runs that fork
  title: rule
  heading: "n={}"
  rows: [protocol.rule]
  columns: hospitals
liveness:
  caption: Faulty hospitals tolerated, of 16, by deadline
  title: protocol and fault
  rows: [protocol.name, leaders]
  where: {protocol.round_timeout: 2 s}
  columns: time_limit
adaptive:
  caption: Extra delay in milliseconds, by the number of silenced hospitals
  title: protocol
  heading: "{} silent"
  rows: [protocol.name]
  where: {chosen: after a look, faulty: [1, 3, 5]}
  columns: faulty
random-liars:
  caption: Percent of runs that survive, by the probability of a fault
  title: trust and fault
  rows: [trust, fault]
  where: {together: alone, chance: [10 %, 30 %]}
  columns: chance
committee:
  caption: Percent of runs without a fork
  title: share of attackers
  heading: "n={}"
  rows: [liars]
  where: {hospitals: [7, 16, 31]}
  columns: hospitals
committee-capture:
  caption: Percent of runs that fail
  title: voters
  rows: [protocol.voters]
  columns: failure
real-trust-graphs:
  names: {alone: single nodes, by organisation: whole organisations}
  caption: Percent of runs that survive, by the probability of a fault
  title: fault
  rows: [fault, together]
  where: {chance: [10 %, 25 %]}
  columns: chance
round-latency:
  caption: Median milliseconds for 16 hospitals, by their links
  title: protocol
  rows: [protocol.name]
  where: {hospitals: 16, agreement: alone}
  keep: [two_thirds_us]
  columns: links
network-loss:
  caption: Percent of runs that decide in 10 s
  title: protocol
  heading: "{} lost"
  rows: [protocol.name]
  where: {agreement: after verdicts, said again after: 2 s, time_limit: 10 s, network.loss: [10 %, 30 %, 50 %]}
  columns: network.loss
proof-cost:
  title: hospitals
  rows: [hospitals]
  where: {parameters: "109,001", proof: with}
  keep: [busy_us, prove_us, check_peer_us]
  columns:
    ms per round without proofs: {proof: without}
    ms with proofs: {}
    ms verifying, whole run: {of: check_proof_us}
    MB of proofs: {of: proof_bytes}
price-of-secrecy:
  names:
    clear, mean: plaintext, mean
    clear, robust rules: plaintext, filters and robust rules
    clear, proven: plaintext, norm bound
    hidden, proven: masked, norm bound
  title: updates
  rows: [updates]
  columns:
    gain: {attack: none, of: test_gain}
    effect of a sign flip: {attack: turned update x20, of: difference}
    "% backdoor success": {attack: backdoor, of: trigger_rate}
    ms per block: {attack: none, of: round_us}
    MB sent: {attack: none, of: bytes}
tclearn-levels:
  title: protection
  rows: [protection]
  where: {protection: [TCLearn-A, TCLearn-B, TCLearn-C]}
  columns: {accuracy: {}, ms per block: {of: round_us}, MB sent: {of: bytes}}
task-difficulty:
  caption: Accuracy
  title: task
  rows: [task]
  columns:
    local-plus-shared: {faulty: 0, of: test_local_with_global}
    coalition: {faulty: 0}
    gain: {faulty: 0, of: test_gain}
    effect of one attacker: {faulty: 1, of: difference}
heart-disease:
  caption: Accuracy
  title: rule
  rows: [combined by]
  columns:
    local-plus-shared: {faulty: 0, of: test_local_with_global}
    coalition: {faulty: 0}
    gain on all of T: {faulty: 0, of: test_gain}
    gain on a site's own patients: {faulty: 0, of: site_gain}
    effect of one attacker: {faulty: 1, of: difference}
real-votes:
  caption: Share of models in percent, by the number of attackers among seven
  title: models and patients
  rows: [models, patients]
  columns: {"0": {faulty: 0}, "1": {faulty: 1}, "2": {faulty: 2}, "3": {faulty: 3}, "4": {faulty: 4}, "5": {faulty: 5}}
honest-majority:
  names: {nothing: label flip, the rules and G: adaptive attack}
  caption: Gain, by the number of attackers
  title: rule and attack
  rows: [combined by, colluders know]
  keep: [lowest_score]
  columns:
    0 of 10: {faulty: 0, of: test_gain}
    "1": {faulty: 1, of: test_gain}
    "3": {faulty: 3, of: test_gain}
    "5": {faulty: 5, of: test_gain}
    "7": {faulty: 7, of: test_gain}
rules-against-attacks:
  names:
    turned labels: label flip
    turned update x5: sign flip x5
    turned mean x5: flipped honest mean x5
    read the rules: adaptive
  caption: Balanced accuracy
  title: rule
  rows: [combined by]
  columns: {no attack: {attack: none}, worst attack: {of: worst}, local-plus-shared: {attack: none, of: test_local_with_global}}
checks-against-attacks:
  names:
    votes by accuracy: validation by accuracy
    votes by likelihood: validation by likelihood
    length of each: filter by length
    loss by class of each: filter by class loss
    both of each: both filters
  title: check
  rows: [check]
  columns:
    "% label flips stopped": {attack: turned labels, of: detection_rate}
    gain: {attack: turned labels, of: test_gain}
    effect of the check: {attack: turned labels, of: difference}
    honest updates left out: {attack: turned labels, of: honest_left_out}
    "% backdoor success": {attack: backdoor, of: trigger_rate}
validation-ablation:
  names:
    none: no check
    G 1 %: 1 % on G
    G 3 %: 3 % on G
    G 10 %: 10 % on G
    L 5 %: 5 % on L
    L 20 %: 20 % on L
    both: 3 % on G and 20 % on L
    both and step: the same, and the step limit
  title: tolerance
  rows: [checks]
  columns:
    "% sign flips rejected": {attack: sign-flip, of: detection_rate}
    "% honest rejected": {attack: nan, of: false_alarm_rate}
    gain under sign flip: {attack: sign-flip, of: test_gain}
    gain under scaling: {attack: scaling, of: test_gain}
knows-the-rule:
  caption: Gain, by attack
  title: the hospitals check
  rows: [judged by]
  keep: [final_score, false_alarm_rate]
  columns:
    no attack: {attacker: nobody, of: test_gain}
    label flip: {attacker: turns labels, of: test_gain}
    adaptive: {attacker: has read the rule, of: test_gain}
selection:
  caption: Accuracy
  title: defence
  rows: [defence]
  columns: {no attack: {attack: none}, sign flip: {attack: sign flip}, just kept: {attack: just kept}}
local-scores:
  caption: Accuracy
  title: defence
  rows: [defence]
  columns:
    no attack: {attack: none}
    sign flip: {attack: sign flip}
    just kept: {attack: just kept}
    just kept, per weight: {attack: per weight}
backdoor-under-bound:
  title: defence
  rows: [defence]
  columns:
    "% obeyed without an attacker": {attack: none}
    attack in the last round: {attack: once}
    attack in every round: {attack: always}
    "% accuracy under that attack": {attack: always, of: test_score}
usual-losses:
  names:
    fixed, 3 %: fixed tolerance of 3 %
    length: limit on length
    likelihood and length: conformal, likelihood, and limit on length
  title: rule
  rows: [rule]
  columns:
    "% honest rejected": {attack: sign-flip, of: false_alarm_rate}
    "% sign flips rejected": {attack: sign-flip, of: detection_rate}
    gain under adaptive attack: {attack: knows the rules, of: test_gain}
unlike-hospitals:
  names: {by class: for each class, by mean over classes: for the mean over the classes}
  title: limit on loss
  rows: [admission]
  where: {attack: sign-flip}
  columns: {"honest hospitals quarantined, of 5": {}, "% sign flips stopped": {of: detection_rate}, gain: {of: test_gain}}
norm-bound-sweep:
  title: bound
  rows: [proof.norm_bound]
  keep: [detection_rate, poisoned_over_rate]
  columns:
    "% honest updates above it, learning rate 0.01": {case: rate 0.01}
    rate 0.03: {case: rate 0.03}
    rate 0.1: {case: rate 0.1}
    gain, rate 0.1: {case: rate 0.1, of: test_gain}
    gain with an attacker within the bound: {case: one within the bound, of: test_gain}
second-source:
  names: {votes on G and L: validation on G and L}
  title: defence
  rows: [defence]
  columns: {accuracy: {}}
zkfl-pq:
  names: {standard: plain averaging, ours: masks and proofs}
  caption: Accuracy, by learning rate
  title: protocol
  rows: [protocol]
  columns: training.learning_rate
peer-review:
  title: data
  rows: [data are]
  columns: {gain: {of: test_gain}, effect of reviews: {of: difference}, noisy updates accepted: {of: poisoned_accepted}}
federated-pooled-local:
  names: {unlike numbers: unequal sizes}
  caption: Accuracy
  title: patients and scheme
  rows: [patients, training.scheme]
  columns:
    coalition: {}
    local-plus-shared: {of: test_local_with_global}
    pooled: {of: test_pooled}
non-iid:
  title: α
  rows: [data.alpha]
  keep: [mean_score, false_alarm_rate]
  columns:
    accuracy, fedavg: {training.scheme: fedavg}
    effect of skew, fedavg: {training.scheme: fedavg, of: difference}
    gain, fedavg: {training.scheme: fedavg, of: test_gain}
    effect of skew, sequential: {training.scheme: sequential, of: difference}
sampled-skew:
  title: α
  rows: [data.alpha]
  columns:
    accuracy without validation: {checks: none}
    effect of validation: {checks: default, of: difference}
    honest rounds rejected, of 30: {checks: default, of: rejected}
sequential-vs-fedavg:
  title: rounds
  rows: [rounds]
  columns:
    accuracy, sequential: {training.scheme: sequential}
    accuracy, fedavg: {training.scheme: fedavg}
    difference: {training.scheme: fedavg, of: difference}
    local-plus-shared: {training.scheme: fedavg, of: test_local_with_global}
    gain, fedavg: {training.scheme: fedavg, of: test_gain}
price-of-privacy:
  title: ε
  rows: [privacy.epsilon]
  columns:
    accuracy, record level: {privacy.level: record}
    gain, record level: {privacy.level: record, of: test_gain}
    accuracy, hospital level: {privacy.level: hospital}
dose-planning:
  names: {alike: similar patients, unlike: different patients}
  caption: Expected outcome in percent
  title: hospitals have
  rows: [patients]
  columns: {coalition: {}, hospital alone: {of: test_local}, local-plus-shared: {of: test_local_with_global}, pooled: {of: test_pooled}}
