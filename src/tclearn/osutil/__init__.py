"""Operating-system services of commands and Python functions: files, signals, processes.

Start with `directories.py` for the folder of a result, or with `engines/` for work in parallel.
`archive.py` packs a run, and `unpacked.py` opens a packed one for a command.
"""
