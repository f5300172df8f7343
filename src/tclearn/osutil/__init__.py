"""Operating-system services of commands and Python functions: files, signals, processes."""
