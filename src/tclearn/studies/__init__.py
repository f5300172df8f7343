"""Studies over many runs: parameter grids, replications, estimates and theory.

A study is a grid of scenarios, called cells, and a question that is asked of each. A cell is run
with many seeds, and each such run is a replication. Start with `running`, which takes these steps:

    definition    checks the study file, and makes its cells
    execution     runs replications until a rule says stop
    measures      turns each replication into numbers
    estimation    turns those into estimates, and compares them with theory
    storage       keeps them in a folder, from which a study can resume
    presentation  words the answers

`threshold/` derives studies from one scenario, to find how many attackers it tolerates. `bounds/`
answers that for the ledger without running anything.
"""
