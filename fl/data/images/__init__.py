"""Data sets of image files, in folders or listed in a table.

A "picture" is a 2D image (PNG, JPEG, TIFF, BMP), a "volume" is a 3D one (NIfTI), and a "mask" gives
the segmentation label of each pixel. A "site" is the hospital that an image comes from, and a
"remark" is a warning. An image may be "reserved" for the shared validation set G or the test set T.
`semantics` holds the switches with which the data of an earlier release are read.
"""
