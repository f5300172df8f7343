"""How many malicious hospitals a scenario tolerates: two studies, and a run that forks."""
