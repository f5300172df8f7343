# An attacker chooses the attack after the rule is known, so a rule is as good as its worst case. Two of eleven
# hospitals collude, accept every model and see the honest updates. The rules are configured for two attackers.
study: rules-against-attacks
description: Worst-case test accuracy of each aggregation rule over all attacks.
fidelity: learning
seed: 42

scenario:
  rounds: 8
  hospitals: 11
  data: {source: low-dose, redraw: true, global_fraction: 5 %, test_fraction: 30 %, local_fraction: 15 %, prepare: {scale: false}}
  model: {kind: logistic}
  training: {scheme: fedavg, epochs: 2, learning_rate: 0.05}
  validation: {score: balanced-accuracy}
  signature: Ed25519

sweep:
  combined by:
    mean: {combination: {rules: [mean], declared_faulty: 2}}
    median: {combination: {rules: [median], declared_faulty: 2}}
    trimmed mean: {combination: {rules: [trimmed-mean], declared_faulty: 2}}
    multi-Krum: {combination: {rules: [multi-krum], declared_faulty: 2}}
    geometric median: {combination: {rules: [geometric-median], declared_faulty: 2}}
    Bulyan: {combination: {rules: [bulyan], declared_faulty: 2}}
    'clip, mix, trim': {combination: {declared_faulty: 2}}
    'admit, clip, mix, trim': {combination: {declared_faulty: 2}, admission: {}}
  attack:
    none: {faulty.fault: {kind: bias, verdict: accept}}
    turned labels: {faulty.fault: {kind: poison, attack: label-flip, accepts: true}}
    missed disease: {faulty.fault: {kind: poison, attack: missed-class, missed: lesion, called: healthy, accepts: true}}
    turned update x5: {faulty.fault: {kind: poison, attack: sign-flip, factor: 5, accepts: true}}
    noise: {faulty.fault: {kind: poison, attack: gaussian, sigma: 1, accepts: true}}
    a little: {faulty.fault: {kind: poison, attack: a-little, accepts: true}}
    'a little, other side': {faulty.fault: {kind: poison, attack: a-little, deviations: -1.5, accepts: true}}
    turned mean x5: {faulty.fault: {kind: poison, attack: inner-product, factor: 5, accepts: true}}
    min-max: {faulty.fault: {kind: poison, attack: min-max, accepts: true}}
    'min-max, other side': {faulty.fault: {kind: poison, attack: min-max, direction: subtract, accepts: true}}
    each weight: {faulty.fault: {kind: poison, attack: just-kept, per_weight: true, accepts: true}}
    read the rules: {faulty.fault: {kind: poison, attack: within, accepts: true}}

faulty:
  count: [2]
  fault: {kind: poison, attack: within}
  placement: last

question: {kind: mean, of: test_score, worst_over: attack}
replications: 24
batch: 12

expect:
  - {where: {combined by: mean, attack: none}, of: test_gain, at_least: 3 %, based_on: interval}
  - {where: {combined by: mean, attack: turned mean x5}, at_most: 70 %}
  - {where: {combined by: 'clip, mix, trim'}, of: test_gain, at_least: 0 %}
