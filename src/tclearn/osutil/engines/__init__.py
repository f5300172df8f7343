"""Engines run function calls in other processes, on this machine or on a Dask cluster.

Runs and studies use them to work in parallel. Start with the interface in `engine.py`. `local.py`
and `cluster.py` implement it, `choice.py` starts the one that the user asks for, and `batches.py`
maps a function over many cases.
"""
