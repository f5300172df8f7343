# Hospitals choose their own quorum sets, provided that all quorums intersect. hospital-6 asks to join with quorum
# sets that allow two disjoint quorums of three. The coalition refuses, and the ledger names the two quorums.
# hospital-5 then requires all five members. Quorums still intersect, so this is accepted, but now one silent hospital
# halts the ledger. The run warns of that.
scenario: unsafe-join
description: A hospital asks to join with quorum sets that would break quorum intersection; the coalition refuses.
seed: 42
rounds: 6
hospitals: 6

protocol:
  rule: quorum-sets
  quorum_sets:
    default: {threshold: 4, validators: [hospital-1, hospital-2, hospital-3, hospital-4, hospital-5]}

notices:
  - kind: join
    hospital: hospital-6
    from_round: 2
    quorum_sets:
      hospital-1: {threshold: 2, validators: [hospital-1, hospital-2, hospital-3]}
      hospital-2: {threshold: 2, validators: [hospital-1, hospital-2, hospital-3]}
      hospital-3: {threshold: 2, validators: [hospital-1, hospital-2, hospital-3]}
      default: {threshold: 2, validators: [hospital-4, hospital-5, hospital-6]}
  - kind: trust
    hospital: hospital-5
    from_round: 4
    quorum_sets:
      hospital-5: {threshold: 5, validators: [hospital-1, hospital-2, hospital-3, hospital-4, hospital-5]}
      default: {threshold: 4, validators: [hospital-1, hospital-2, hospital-3, hospital-4, hospital-5]}
