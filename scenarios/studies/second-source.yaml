# ZKFL-PQ (arXiv 2603.03398) reports 23 % accuracy for plain averaging and 100 % for its own scheme. Under the
# same attack, per-update filtering or a median does as well. The advantage of proofs is that updates need not be
# inspected: `tclearn run zkfl-pq-plain --set 'proof={norm_bound: 5}'`.
study: second-source
description: The attack of the ZKFL-PQ paper on plain averaging and on standard defences.
fidelity: learning
base: zkfl-pq-plain
seed: 42

scenario: {rounds: 10}

sweep:
  defence:
    none: {validation.checks: []}
    votes on G and L: {validation.checks: [global, local]}
    median: {combination: {rules: [median], declared_faulty: 1}}
    trimmed mean: {combination: {rules: [trimmed-mean], declared_faulty: 1}}
    Krum: {combination: {rules: [krum], declared_faulty: 1}}
    clipping: {combination: {rules: [clip, mean], declared_faulty: 1}}

question: {kind: mean, of: test_score}
replications: 3
batch: 3

expect:
  - {where: {defence: none}, at_most: 50 %}
  - {where: {defence: [votes on G and L, median, trimmed mean, clipping]}, at_least: 95 %}
