"""Reads and validates a study file, and expands it into cells.

`schema` defines the file, `source` loads it, and `plan` expands it. An *axis* is a parameter that
the study varies (`axes`). A *cell* is one combination of axis values, and a *family* is the cells
that differ only in the number of faulty hospitals (`family`). The *question* is the quantity to
estimate in each cell (`questions`), and *expectations* are the results that the author predicts
(`claims`, `expectations`). The *fidelity* says how much of a run is simulated (`fidelity`).
"""
