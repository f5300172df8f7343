"""The sections of a scenario file, with their keys, types and defaults.

The docstring of a field is its description in the JSON Schema and the manual. A name that ends in
`_ppm` holds millionths, and one that ends in `_us` microseconds. G is the shared validation set, L
a hospital's local validation set, and T the test set.
"""
