"""The measurements for a run's summary that need torch or the simulator, which load slowly."""
