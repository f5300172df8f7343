"""Consensus-only runs: agreement on opaque digests, without training or a ledger.

Such a run is called a *trial*. In `judged` mode, hospitals give random verdicts on a candidate
before they agree; in `bare` mode, they are told which values are justified. Start with `trial.py`,
which describes a trial, and `run.py`, which runs it. `payload.py` is a hospital's part, and
`checker.py` checks the properties.

A value is *justified* at a hospital once the hospital may vote for it. An *instance* is a hospital
or its Byzantine twin. A *payload* is the application that a host's consensus node serves
(`engine/payload.py`).
"""
