"""Consensus nodes over Linux's TCP, next to the simulation of the same rounds."""
