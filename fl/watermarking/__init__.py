"""Watermarks and signatures for the models and data that leave a hospital."""
