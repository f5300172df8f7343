# The worlds of tests/support/arbitrary. Each extends the keys `COMMON` of `liar.py`, where hospital-2 is the liar.
# `sites` is a regular expression that selects what is altered; it leaves out what another world covers.
sequential: {sites: ., protocol: {name: scp}, ledger: {checkpoint_every: 2}}
end: {sites: ^Statement|slot/end, rounds: 1}
majority: {sites: /Vote, rounds: 2, protocol: {name: majority}}
fedavg: {sites: &training Update|Proposal|slot/, training: &fedavg {scheme: fedavg}}
# A smaller draw would need every drawn update, so that mere silence costs rounds.
drawn: {sites: *training, hospitals: 5, training: {scheme: fedavg, fraction: 80 %}, combination: {rules: [median]}}
filter: {sites: Update|Proposal, training: *fedavg, selection: {}}
selection: {sites: Update|Proposal, rounds: 2, training: *fedavg, selection: {}, proof: &proof {norm_bound: 1.0}}
scoring:
  sites: Sheet|Proposal
  rounds: 2
  training: *fedavg
  combination: {scoring: committees/committee.py, rules: [committees/committee.py]}
guide: {sites: Update|Proposal, rounds: 2, training: *fedavg, proof: {guide: root}}
sealed: {sites: Key|Proposal|slot/epoch, rounds: 2, training: *fedavg, protection: {trust: B, transport: hybrid, rekey_every: 1}}
masks:
  sites: Key|Update|Seed|Proposal|slot/
  rounds: 2
  training: *fedavg
  proof: *proof
  protection: {aggregation: masking, rekey_every: 1}
dispute:
  sites: Seed|Answer|slot/evidence
  rounds: 2
  training: *fedavg
  proof: *proof
  protection: {aggregation: masking}
  faults: [{kind: miscount, hospital: 2}]
encrypted: {sites: Sum|Partial|Update|Proposal|slot/accepted, training: *fedavg, proof: *proof, protection: {aggregation: he-threshold}}
notices:
  sites: &notices Notice|slot/membership
  rounds: 4
  notices:
    - {kind: rotate, hospital: 2, from_round: 1}
    - {kind: opinion, hospital: 2, from_round: 2}
    - {kind: withdraw, hospital: 2, from_round: 3}
rotation: {sites: Notice, notices: [{kind: rotate, hospital: 3, from_round: 1}]}
join: {sites: Notice|Missed, hospitals: 5, protection: {trust: B, transport: hybrid}, notices: [{kind: join, hospital: 5, from_round: 1}]}
leave:
  sites: Notice
  hospitals: 5
  protocol: {name: scp, rule: quorum-sets, quorum_sets: {default: {threshold: 4, validators: [1, 2, 3, 4, 5]}}}
  notices: [{kind: leave, hospital: 2, from_round: 1, quorum_sets: {default: {threshold: 3, validators: [1, 3, 4, 5]}}}]
evidence: {sites: Evidence|slot/evidence, hospitals: 7, rounds: 2, faults: [{kind: equivocate, hospital: 1}]}
quarantine: {sites: Membership, hospitals: 7, rounds: 2, faults: [{kind: poison, hospital: 1, attack: nan}]}
rollback:
  sites: RollBack
  rounds: 6
  validation: {epsilon_global: 100 %, epsilon_local: 5 %}
  faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 10}]
  notices: [{kind: roll-back, hospital: 2, from_round: 5}]
recall:
  sites: RollBack
  rounds: 6
  validation: {epsilon_global: 100 %}
  faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 10, until_round: 2}]
  recall: {watch: [harm], every: 4}
opinion:
  sites: Notice|Proposal|Update
  training: *fedavg
  notices: [{kind: opinion, hospital: 2, from_round: 2}]
review: {sites: Review|Quality, rounds: 2, review: {}}
images: {sites: ^Review, rounds: 2, review: {}, data: {source: centred-lesions}}
catch-up:
  sites: Missed|Ping
  rounds: 4
  protocol: {read_only_after: 1 s}
  faults: [{kind: crash, hospital: 1, at: 30 ms, recover: 2 s}]
lagging: {sites: Sync, faults: [{kind: crash, hospital: 2, at: 10 ms, recover: 200 ms}]}
relay:
  signature: ML-DSA-65  # the crash below must come just after the proposal is signed
  sites: ^Draft|supporting
  protocol: {name: scp, catch_up: 60 s}
  faults:
    - {kind: firewall, senders: [1], receivers: [2], until_round: 1}
    - {kind: crash, hospital: 1, at: 60 ms, recover: 40 s}
view-change: {sites: ViewChange|NewView, faults: [{kind: crash, hospital: 1, at: 1 us, recover: 20 s}]}
voters: {sites: Decided|Verdict|slot/accepted, hospitals: 6, protocol: {voters: 4}}
