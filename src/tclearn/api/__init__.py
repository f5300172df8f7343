"""The Python API: the functions that `import tclearn` offers, which mirror the commands.

Start with `functions`, which has the public signatures and their documentation. `running`
implements runs, studies and thresholds, and `analyses` implements the rest. Results are wrapped in
subclasses that display themselves in a terminal or a notebook.
"""
