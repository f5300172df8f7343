"""File formats that a run's writers and readers share: tables, scenario, secret, blocks, trace."""
