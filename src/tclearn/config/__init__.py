"""Scenario files: fields, sections, checks, and source locations."""
