"""Tables as people, programs and spreadsheets save them: from a file to numbers and names.

This package knows nothing about training. An ambiguous cell is refused with its location.
"""
