"""The contents of records, as values and as bytes."""
