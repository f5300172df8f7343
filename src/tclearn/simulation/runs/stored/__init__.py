"""What both writing and reading need of a run: its tables, scenario, secret, blocks and trace."""
