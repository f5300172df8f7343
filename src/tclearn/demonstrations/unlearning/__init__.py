"""How much a model retains of patients who have withdrawn. Start with `measuring.py`."""
