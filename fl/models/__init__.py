"""Models as functions over named tensors: built-in models, custom modules, and exports.

Start with `model`, which describes an architecture. `net` wraps a PyTorch module, and `pipeline`
joins a model to its preprocessing. A *trial* is a self-test on a few rows, which checks that an
optimisation does not change a module's results.
"""
