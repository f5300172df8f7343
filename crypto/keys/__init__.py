"""Keys, signatures and identities."""
