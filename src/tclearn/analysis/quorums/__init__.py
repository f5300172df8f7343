"""Trust graphs: read from files and scenarios, merged, described and drawn."""
