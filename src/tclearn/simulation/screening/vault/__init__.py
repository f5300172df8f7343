"""A personal vault on disk: its owner, a researcher and a cloud exchange only files."""
