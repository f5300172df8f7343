"""The checks behind a hospital's verdict on a candidate, and their thresholds."""
