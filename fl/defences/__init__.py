"""Defences against poison besides the vote and the robust rules of `aggregation`."""
