"""Measures how often honest hospitals accept models in real training (`tclearn calibrate`).

Studies that simulate only consensus draw their verdicts from these rates. `measure` runs the
scenario and counts the verdicts, and `result` reads and writes the calibration file.
"""
