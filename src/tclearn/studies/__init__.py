"""Studies over many runs: parameter grids, replications, estimates and theory.

A study is a grid of scenarios, called cells, and a question that is asked of each. A cell is run
with many seeds, and each such run is a replication. Start with `running.py`, which plans a study,
schedules its replications, and stores and summarises their results.

The package is layered. Each part imports only the parts in the rows below it:

    threshold, reproducing   how many attackers a scenario tolerates; a replication as a scenario
    running                  runs a study from start to end
    scheduling, exports      sends batches of replications to workers; writes CSV and LaTeX
    results                  reads a finished study
    presentation             the answers as sentences and tables
    estimation               estimates, rankings, stopping rules, and checks of expectations
    storage, wording         the folder of a study; the names and notation of measures and cells
    definition               checks the study file, makes its cells, and predicts their results
    calibration              acceptance rates from real training, for trials without training
    execution                what a worker does: runs replications, and measures them
    faults, results_schema   chooses the faulty hospitals; the types of ``results.json``
    measures                 defines each measure of a replication
    bounds, statistics       fault bounds from quorum sets alone; confidence intervals
    errors                   the exceptions of studies
"""
