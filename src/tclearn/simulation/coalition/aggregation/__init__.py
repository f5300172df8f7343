"""How the updates of a round become a candidate: in plaintext, masked or encrypted."""
