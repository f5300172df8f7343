"""The functions of `import tclearn`: the commands for Python, with printable results."""

__all__ = ["analyses", "running"]
