"""What all kinds of data file share: suffixes, size limits, text encodings, and folders.

Scenarios and network files use these modules too, so importing them loads no library.
"""
