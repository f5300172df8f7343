"""The one runtime: hosts of consensus nodes in simulated time, over one network."""
