"""Watermarks in models and in data that leave a hospital."""
