"""The checks behind a hospital's verdict on a candidate model, and their thresholds.

Start with `validate`, which applies the checks in order. G is the validation set that all hospitals
share, and L is a hospital's local one. A tolerance is fixed, follows the
`evaluation.sampling_error`, or is learned in `adaptive_thresholds`; `docs/spec/validation.md`
specifies them.
"""
