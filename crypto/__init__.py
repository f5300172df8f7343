"""Functions over bytes: encoding, digests, signatures. Each heavy library has one importer."""

if __name__ == "crypto":
    from tclearn.old_names import find_again

    find_again(__name__)
