"""Golden vectors of docs/spec/ledger-format.md, and the script that writes them."""
