"""Models as functions over named tensors: built-in ones, modules of users, and exports."""
