"""The commands. Each is one function that declares its options and returns an `Output`.

These modules load at startup, so each command imports its heavy dependencies in its body.
"""
