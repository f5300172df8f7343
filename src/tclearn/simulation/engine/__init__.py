"""The engine of full and consensus-only runs: consensus nodes, simulated time and a network.

Start with `host`, which joins a node to a `payload`. `driver` carries out the node's outputs,
`network/` delivers its messages, and `clock` orders all events.
"""
