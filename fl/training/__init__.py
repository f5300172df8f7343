"""Local training. A hospital's model is bit-identical whether trained alone or in a batch.

Start with `learning.learn`. It trains small classifiers side by side in `kernel`, with handwritten
gradients, and other models one by one in `by_autograd`. `baselines` trains without federation, for
comparison. `numerics` and `process_settings` pin the arithmetic, so that an audit can reproduce a
training.

The "base" is the model from which a training starts, and a "key" is its 64-bit random seed. A
"loop" is a user's own `train` function, and its "memory" is the state that it keeps between rounds.
The "coalition" is the group of hospitals that train together.
"""
