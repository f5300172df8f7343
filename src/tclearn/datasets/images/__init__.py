"""Data sets of image files, in folders or listed in a table.

Start with `sources.py`. `folders.py` finds the files, `formats.py` decodes one, and `pixels.py` and
`masks.py` bring them all to one shape. A "picture" is a 2D image (PNG, JPEG, TIFF, BMP), a "volume"
is a 3D one (NIfTI), and a "mask" gives the segmentation label of each pixel.
"""
