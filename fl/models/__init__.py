"""Models as functions over named tensors: built-in models, custom modules, and exports.

Start with `model`, which describes an architecture; `model_files` stores its weights. `net` wraps a
PyTorch module, which `net_building` constructs and checks.
`tclearn.datasets.prediction` joins a trained model to its preprocessing.

Custom modules are made faster by copying them instead of constructing them, by swapping weights
into one module, and by caching the outputs of frozen parts. The "plain" path uses none of these
optimisations. A "trial" is a self-test on a few rows, which checks that an optimisation does not
change a module's results. "Statistics" are the running means and variances of batch normalisation.
An "adapter" is a small trained addition to a frozen layer, as in LoRA.
"""
