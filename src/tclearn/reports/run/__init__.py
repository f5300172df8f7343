"""The report of a run: its summary, its sections and its advice."""
