"""Watermarks and signatures for the models and data that leave a hospital.

Start with `signs`, the secret sequences of +1 and -1 behind every watermark. `ownership` and
`fingerprint` mark models, `tables` and `images` mark data, and `signatures` detects changes to
data.

Each recipient ("destination") gets a differently marked copy. To "trace" a leaked copy, the
"suspect", is to test it for each recipient's mark. A "seal" is a signature of data.
"""
