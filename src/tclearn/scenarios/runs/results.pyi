from tclearn.simulation.runs.results import load_run as load_run
