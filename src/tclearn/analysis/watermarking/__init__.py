"""Exports, signs, watermarks and traces the models of a run."""
