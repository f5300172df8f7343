"""Charts as values, their colours, and their forms in Vega-Lite and SVG."""
