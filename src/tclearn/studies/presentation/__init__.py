"""The results of a study as sentences, tables and files for papers."""
