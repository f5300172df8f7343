"""The engine of runs and trials: hosts of consensus nodes in simulated time, over one network."""
