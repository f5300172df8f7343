"""The `network` section: its keys and checks, and the readers of graphs, latencies and delays."""
