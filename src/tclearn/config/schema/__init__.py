"""The sections of a scenario file, with their keys, types and defaults."""
