"""The commands. Each is one function that declares its options and returns an `Output`.

Every start of the program imports these modules, so each command imports what it needs in its body.
"""
