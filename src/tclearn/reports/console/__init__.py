"""Results as lines, tables and JSON, for the command and for notebooks. Nothing here prints."""
