# Hospitals in four countries. A slice is two of three hospitals in each of three countries. This tolerates one
# failed hospital in each country, or one whole country. Here one country and one more hospital are unresponsive,
# and the rest keeps deciding.
scenario: scp-hierarchical
description: Two-level quorum sets over four countries; one country and one more hospital are unresponsive.
seed: 42
rounds: 6
hospitals:
  [aachen, berlin, cologne, leuven, liege, mons, lille, lyon, paris, delft, leiden, utrecht]

protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default:
      threshold: 3
      inner_sets:
        - {threshold: 2, validators: [aachen, berlin, cologne]}
        - {threshold: 2, validators: [leuven, liege, mons]}
        - {threshold: 2, validators: [lille, lyon, paris]}
        - {threshold: 2, validators: [delft, leiden, utrecht]}

network:
  latency: {distribution: lognormal, mean: 25 ms, deviation: 8 ms}

validation:
  epsilon_local: 40 %    # a hospital has a dozen patients of its own: one of them is 8 %

faults:
  - {kind: silence, hospital: delft}
  - {kind: silence, hospital: leiden}
  - {kind: silence, hospital: utrecht}
  - {kind: silence, hospital: lille}
