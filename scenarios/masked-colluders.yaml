# hospital-3 masks a different update from the one it proved. hospital-5 makes the same false claim about their
# shared mask, so the dispute finds no contradiction. After each failure, randomly drawn pairs of authors reveal
# their seed. Once this pair is drawn, both are convicted and the other five continue. Depending on the scenario's
# seed, that happens at once, later, or not within the run.
scenario: masked-colluders
description: Two hospitals corrupt masked sums and cover for each other; a random spot check of seeds identifies both.
seed: 2
rounds: 8
hospitals: 7

training:
  scheme: fedavg

proof:
  norm_bound: 1.0

protection:
  aggregation: masking

faults:
  - {kind: poison, hospital: last-4, attack: scaling, factor: 50, forges: true}
  - {kind: collude, hospitals: [last-4, last-2]}

expect: {learning: any}   # if the pair is drawn late, the streak of lost rounds violates `learning`
