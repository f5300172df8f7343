"""The programs that measure the figures of the manual; README.md lists them."""
