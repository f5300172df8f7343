"""The long measurements for a run's summary, whose modules load torch or the simulator."""
