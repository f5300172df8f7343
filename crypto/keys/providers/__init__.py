"""The signature libraries, one module each; ``crypto.keys.signature`` chooses among them."""
