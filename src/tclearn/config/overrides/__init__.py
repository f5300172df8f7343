"""Settings from the command line or from Python, and the keys of a file that give way to them."""
