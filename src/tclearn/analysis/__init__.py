"""Questions about runs and protocols: counterexamples, replay, leakage, quorums."""
