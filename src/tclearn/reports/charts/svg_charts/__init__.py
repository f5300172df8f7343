"""The charts that Vega-Lite has no marks for, laid out here and written as SVG."""
