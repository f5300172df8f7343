"""Text for readers: values in words, tables, and their rendering for terminals and pages."""
