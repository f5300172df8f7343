"""A page as a value and as one HTML file, with its scripts and styles."""
