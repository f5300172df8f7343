"""The long measurements for a run's summary, whose modules load torch or the simulator.

`warnings.py` lists the warnings of a run. Each warning's module has its limits as constants.
`gains.py` says who gains, with the intervals of `fl/evaluation/gain.py`.
"""
