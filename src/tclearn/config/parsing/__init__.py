"""From a YAML text to a document with line numbers, and the messages for its mistakes."""
