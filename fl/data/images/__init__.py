"""Data sets of image files: PNG, JPEG and NIfTI, in folders or listed in a table."""
