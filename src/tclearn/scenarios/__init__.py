"""A package of 0.2.0: stubs for editors. `tclearn.old_names` imports its modules."""
