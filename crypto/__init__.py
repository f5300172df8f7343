"""Functions over bytes: encoding, digests, signatures. Each heavy library has one importer."""
