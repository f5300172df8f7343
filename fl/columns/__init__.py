"""The rules by which the columns of a data set were read, as plain values.

`tclearn.datasets` makes and applies them. A `Dataset` carries them, preprocessing consults them,
and a trained model stores them for its new patients. Start with `rules.py`. They lie outside
`fl.data` because a scenario names their types, and must load without numpy.
"""
