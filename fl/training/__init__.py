"""Local training. A hospital's model is bit-identical whether trained alone or in a batch.

Start with `learning.learn`. It trains small classifiers side by side in `kernel`, and other models
one by one in `by_autograd`. `baselines` trains without a coalition, for comparison. `numerics` and
`process_settings` pin the arithmetic, so that an audit can repeat a training.
"""
