# Cases that once broke a relation. They are kept as pieces, because a seed changes its meaning with
# the generator; here it chooses only the table (even: four hospitals) and the rounds (3 + seed % 3).
- name: the first hospital is cut off for good
  relation: rescore
  seed: 0
  pieces: ["faults: [{kind: partition, groups: [[1], [2, 3, 4]], heal: never}]"]
- name: a rollback follows the last round
  relation: sums
  seed: 0
  pieces:
    - "{training: {scheme: fedavg}, withdraw: [{patients: 30 %, from_round: 3}]}"
    - "notices: [{kind: unlearn, hospital: 1, from_round: 3}]"
- name: the branches of a fork differ
  relation: recount
  seed: 2
  pieces: ["faults: [{kind: split}]"]
- name: a healed partition is followed by empty slots
  relation: recount
  seed: 2
  pieces:
    - "faults: [{kind: silence, hospital: 4}, {kind: bias, hospital: 3, verdict: reject, until_round: 5}]"
    - "faults: [{kind: partition, groups: [[1, 2], [3, 4]], heal: 30 s}]"
- name: a silent hospital withholds its updates
  relation: recount
  seed: 0
  pieces: ["training: {scheme: fedavg}", "faults: [{kind: silence, hospital: 4, until_round: 2}]"]
- name: a partition is given in rounds
  relation: recount
  seed: 0
  pieces: ["faults: [{kind: partition, groups: [[4], [1, 2, 3]], from_round: 2, until_round: 2}]"]
- name: a hospital crashes while it trains
  relation: sums
  seed: 0
  pieces: ["faults: [{kind: crash, hospital: 1, at: 1 ms}]"]
- name: notices and reviews are signed
  relation: sums
  seed: 0
  pieces: ["notices: [{kind: rotate, hospital: 2, from_round: 2}]", "review: {reviewers: 2, every: 9}"]
- name: a request to cosign comes twice
  relation: sums
  seed: 1
  pieces: ["network: {duplication: 50 %}"]
- name: updates are signed
  relation: sums
  seed: 0
  pieces: ["training: {scheme: fedavg}"]
- name: masked updates and their keys are signed
  relation: sums
  seed: 0
  pieces:
    - "{rounds: 1, training: {scheme: fedavg}, model: {kind: mlp, hidden: [32]}}"
    - "{proof: {norm_bound: 8}, protection: {aggregation: masking}}"
- name: ciphertexts and the request for their sum are signed
  relation: sums
  seed: 0
  pieces: ["{rounds: 1, training: {scheme: fedavg}, proof: {norm_bound: 8}, protection: {aggregation: he-threshold}}"]
- name: rounds are lost after a rollback
  relation: sums
  seed: 2
  pieces:
    - "{training: {scheme: fedavg}, withdraw: [{patients: 10 %, from_round: 2}]}"
    - "notices: [{kind: unlearn, hospital: 1, from_round: 2}]"
    - "faults: [{kind: poison, hospital: 4, attack: nan, from_round: 3}]"
- name: a graph file has the loss
  relation: heals
  seed: 0
  pieces: ["network: {graph: lossy.gml, tcp: false, retransmit: never}"]
- name: a hospital that joined is down for a minute
  relation: heals
  seed: 5
  pieces:
    - "notices: [{kind: join, hospital: 5, from_round: 1}]"
    - "faults: [{kind: crash, hospital: 5, at: 900 ms, recover: 60 s}]"
- name: an applicant is silent for one round
  relation: heals
  seed: 5
  pieces:
    - "notices: [{kind: join, hospital: 5, from_round: 3}]"
    - "faults: [{kind: silence, hospital: 5, until_round: 1}]"
- name: a long timeout is written
  relation: heals
  seed: 0
  pieces:
    - "{rounds: 9, protocol: {proposal_timeout: 40 min}}"
    - "faults: [{kind: silence, hospital: 1, until_round: 9}]"
- name: a long timeout is written, in agreement alone
  relation: protocol
  seed: 0
  pieces: ["{rounds: 9, protocol: {proposal_timeout: 40 min}}", "faults: [{kind: crash, hospital: 1, at: 0 s}]"]
- name: a crash comes after the end
  relation: idle
  seed: 0
  pieces: ["faults: [{kind: crash, hospital: 2, at: 3 s}]"]
- name: a partition ends with the last round
  relation: protocol
  seed: 0
  pieces: ["faults: [{kind: partition, groups: [[4], [1, 2, 3]], from_round: 2, until_round: 3}]"]
- name: a firewall ends with the last round
  relation: protocol
  seed: 0
  pieces: ["faults: [{kind: firewall, senders: [1, 2, 3], receivers: [4], from_round: 3, until_round: 3}]"]
- name: a partition drops messages until the last round on lossy links
  relation: protocol
  seed: 0
  pieces:
    - "network: {loss: 85 %, tcp: false, retransmit: never}"
    - "faults: [{kind: partition, groups: [[4], [1, 2, 3]], from_round: 3, until_round: 3, drop: true}]"
- name: a quarantine takes a slot under a privacy budget
  relation: learning
  seed: 0
  pieces:
    - "{rounds: 6, training: {scheme: fedavg}, admission: {}, privacy: {epsilon: 8}, protocol: {quarantine_after: 1}}"
    - "faults: [{kind: poison, hospital: 4, attack: nan}]"
- name: a leader hides updates
  relation: learning
  seed: 0
  pieces: ["training: {scheme: fedavg}", "faults: [{kind: hide, hospital: 2}]"]
- name: the updates of a poisoner are all lost
  relation: idle
  seed: 0
  pieces:
    - "training: {scheme: fedavg}"
    - "faults: [{kind: poison, hospital: 4, attack: sign-flip, until_round: 1}]"
    - "faults: [{kind: firewall, senders: [4], receivers: [1, 2, 3], until_round: 1}]"
- name: one liar meets a crash
  relation: protocol
  seed: 0
  pieces: ["faults: [{kind: equivocate, hospital: 2}, {kind: crash, hospital: 4, at: 100 ms}]"]
- name: a poisoned update is lost in a round without a model
  relation: idle
  seed: 9233
  pieces:
    - "training: {scheme: fedavg}"
    - "protocol: {rule: quorum-sets, quorum_sets: {default: {threshold: 3, validators: [hospital-1, hospital-2, hospital-3, hospital-4]}, hospital-5: {threshold: 2, validators: [hospital-1, hospital-5]}}}"
    - "faults: [{kind: partition, groups: [[5, 4], [3, 2, 1]], from_round: 1}]"
    - "faults: [{kind: poison, hospital: 1, attack: sign-flip, from_round: 5}]"
- name: a crash comes after all but an idle liar have finished
  relation: idle
  seed: 10007
  pieces:
    - "training: {scheme: fedavg}"
    - "protocol: {name: pbft}"
    - "faults: [{kind: crash, hospital: 2, at: 760 ms, recover: 60760 ms}, {kind: slices, hospital: 1, to: [2]}]"
- name: all risks of a poisoned model round to zero
  relation: rescore
  seed: 10169
  pieces:
    - "model: {kind: 'net.py:Normalised'}"
    - "training: {scheme: fedavg}"
    - "faults: [{kind: poison, hospital: 5, attack: within, accepts: true, from_round: 1, until_round: 5}]"
- name: hospitals train in vain in the slot of a quarantine
  relation: learning
  seed: 11129
  pieces:
    - "training: {scheme: fedavg}"
    - "admission: {}"
    - "faults: [{kind: poison, hospital: 1, attack: inner-product, factor: 3}]"
- name: a trial has left the round of a silence when another hospital crashes
  relation: protocol
  seed: 35980664076
  pieces:
    - "training: {scheme: fedavg}"
    - "faults: [{kind: silence, hospital: 2, until_round: 1}, {kind: crash, hospital: 4, at: 198 ms}]"
- name: an idle liar ignores requests about an overdue slot
  relation: idle
  seed: 910058
  pieces:
    - "training: {scheme: fedavg}"
    - "network: {uplink: 1 Mbit/s, graph: lossy.gml, tcp: false, retransmit: never}"
    - "faults: [{kind: equivocate, hospital: 2, what: proposal, from_round: 5, until_round: 5}]"
    - "faults: [{kind: silence, hospital: 4, until_round: 4}]"
- name: a hospital needs a crashed peer and an idle liar leaves no correct quorum
  relation: idle
  seed: 910101
  pieces:
    - "training: {scheme: fedavg}"
    - "protocol: {rule: quorum-sets, quorum_sets: {default: {threshold: 3, validators: [1, 2, 3, 4]}, hospital-5: {threshold: 2, validators: [1, 5]}}}"
    - "faults: [{kind: crash, hospital: 1, at: 1 ms}, {kind: equivocate, hospital: 3, until_round: 1}]"
- name: an idle poisoner examines no model
  relation: idle
  seed: 910113
  pieces: ["recall: {}", "faults: [{kind: poison, hospital: 1, attack: within, from_round: 3}]"]
- name: the delay of a hospital that is down was listed
  relation: idle
  seed: 0
  pieces:
    - "faults: [{kind: delay, hospital: 4, extra: 100 ms}]"
    - "faults: [{kind: crash, hospital: 4, at: 0 s}]"
- name: an absent leader speaks in its slot while it catches up
  relation: recount
  seed: 35982467827
  pieces:
    - "protocol: {rule: quorum-sets, quorum_sets: {default: {threshold: 3, validators: [1, 2, 3, 4]}, hospital-4: {threshold: 2, validators: [5], inner_sets: &two [{threshold: 2, validators: [1, 2, 3]}]}, hospital-5: {threshold: 2, validators: [4], inner_sets: *two}}}"
    - "faults: [{kind: silence, hospital: 5, from_round: 1, until_round: 4}]"
- name: a late leader is not called absent
  relation: recount
  seed: 0
  pieces: ["network: {latency: {value: 200 ms}}", "protocol: {proposal_timeout: 100 ms}"]
- name: an idle fault follows a fault of two hospitals
  relation: idle
  seed: 7000857
  pieces:
    - "training: {scheme: fedavg}"
    - "faults: [{kind: silence, hospital: [4, 5], from_round: 1, until_round: 3}]"
    - "faults: [{kind: partition, groups: [[1], [4, 5, 2, 3]], start: 7 ms, heal: 157 ms}]"
- name: a run does not wait for an idle liar that is down
  relation: idle
  seed: 9000183
  pieces:
    - "faults: [{kind: mutate, hospital: 1, field: accept, probability: 100 %, from_round: 3, until_round: 3}]"
    - "faults: [{kind: crash, hospital: 1, at: 1 ms, recover: 60001 ms}]"
- name: a run does not wait for a hospital that needs an idle attacker
  relation: idle
  seed: 9101227
  pieces:
    - "protocol: {rule: quorum-sets, quorum_sets: {default: {threshold: 3, validators: [1, 2, 3, 4]}, hospital-4: {threshold: 2, validators: [5], inner_sets: &two [{threshold: 2, validators: [1, 2, 3]}]}, hospital-5: {threshold: 2, validators: [4], inner_sets: *two}}}"
    - "training: {scheme: fedavg, epochs: 1}"
    - "faults: [{kind: silence, hospital: 5, from_round: 1, until_round: 4}]"
    - "faults: [{kind: hide, hospital: 5, from_round: 3, until_round: 4}]"
- name: a run does not wait for an idle poisoner that would lie in its verdicts
  relation: idle
  seed: 9000183
  pieces:
    - "faults: [{kind: poison, attack: gaussian, accepts: true, hospital: 1, from_round: 3, until_round: 3}]"
    - "faults: [{kind: crash, hospital: 1, at: 1 ms, recover: 60001 ms}]"
- name: a run waits for a correct hospital that is down beside an idle liar
  relation: idle
  seed: 9000183
  pieces:
    - "faults: [{kind: equivocate, what: proposal, hospital: 5, from_round: 3, until_round: 3}]"
    - "faults: [{kind: crash, hospital: 1, at: 1 ms, recover: 60001 ms}]"
- name: hospitals retransmit in a long slot if a later crash could lose messages
  relation: idle
  seed: 35983469104
  pieces:
    - "recall: {}"
    - "protocol: {proposal_timeout: 30 min}"
- name: a liar whom every quorum needs gives no verdict, so no block can be recorded
  relation: protocol
  seed: 35990982572
  pieces:
    - "protocol: {quorum: 4}"
    - "faults: [{kind: slices, hospital: hospital-1}]"
