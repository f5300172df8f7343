"""Studies over many runs: parameter grids, replications, estimates and theory."""
