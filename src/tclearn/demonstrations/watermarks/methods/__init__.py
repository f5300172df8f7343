"""The algorithms of watermarks, on arrays and weights.

Start with `signs`, the secret sequences of +1 and -1 behind every watermark. `ownership` and
`fingerprint` mark models, and `tables`, `images` and `learnable` mark data.
"""
