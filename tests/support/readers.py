"""Compares what `sees` decrypts with the readers that every other output states."""

from tclearn.analysis.leakage.readers import Reader


def list_denied_readers(matrix, readers):
    """The observers of the present that read an update, although `readers` rules that out."""
    rows = (row for row in matrix.rows if row.updates and "broken" not in row.observer)
    return [row.observer for row in rows if not _is_admitted(row.observer, readers)]


def _is_admitted(observer, readers):
    if "eavesdropper" in observer:
        return readers.weakest is Reader.NETWORK
    if observer.startswith(("an auditor", "a reader")):
        return readers.weakest in (Reader.NETWORK, Reader.AUDITOR)
    if observer.startswith("Byzantine"):
        count = observer.count(",") + 1
    else:
        count = int(observer.split()[0]) if observer.endswith("together") else 1
    return not readers.are_hidden or count >= readers.colluders_min
