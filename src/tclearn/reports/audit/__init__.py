"""The result of an audit, as a line, a report and a section of a page."""
