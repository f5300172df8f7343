"""For the tests that must see baselines being trained, whatever the process has run before."""

from dataclasses import replace

from tclearn.fl.training import baselines as training
from tclearn.simulation.coalition import baselines


def forget_baselines(monkeypatch):
    """Give the program empty caches of baselines, until the test ends."""
    monkeypatch.setattr(baselines, "_SCORES", {})
    monkeypatch.setattr(baselines, "_MODELS", replace(baselines._MODELS))
    monkeypatch.setattr(training, "_FITS", replace(training._FITS))
