"""Charts as values, their colours, and their forms in Vega-Lite and SVG.

Start with `chart`, whose values say what is shown. `vega/` draws most of them, and `svg_charts/`
those for which Vega-Lite has no marks.
"""
