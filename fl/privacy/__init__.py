"""Differential privacy, and the attacks that show what updates and models reveal."""
