"""The parts of a run's summary: a module for each feature, with its values and its lines."""
