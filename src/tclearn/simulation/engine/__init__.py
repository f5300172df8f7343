"""The engine of runs and trials: hosts of consensus nodes in simulated time, over one network.

Start with `host`, which joins a node to a `payload`. `driver` carries out the node's outputs,
`network/` delivers its messages, and `clock` orders all events.
"""
