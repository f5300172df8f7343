"""Watermarks and signatures for the models and data that leave a hospital.

Start with `signs`, the secret sequences behind every watermark. `ownership` and `fingerprint` mark
models, `tables` and `images` mark data, and `signatures` detects changes to data.
"""
