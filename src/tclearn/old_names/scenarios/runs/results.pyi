from tclearn.simulation.runs.reading.results import load_run as load_run
