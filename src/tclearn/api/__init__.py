"""The functions of `import tclearn`: the commands for Python, with printable results."""
