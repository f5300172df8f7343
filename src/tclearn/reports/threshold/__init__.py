"""The result of `tclearn threshold`, as text and as a page."""
