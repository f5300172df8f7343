"""The exceptions of the ledger, by cause: invalid stored data, or misuse of a store."""

from tclearn.errors import Error

from .codes import Code

WORDS_MAX = 1000
"""The maximum length of an expected or found value, in characters. A block may name 1,000 nodes."""


class LedgerError(Error):
    """Base of every error about a ledger or its use."""


class MachineError(Error):
    """A read failed because of this machine, for example for lack of file handles.

    It is not a `LedgerError`, so it never becomes a finding.
    """


class StoreError(LedgerError):
    """The store cannot be used: no permission, no space, held by another writer, not a ledger."""


class BlobError(LedgerError):
    """A blob is missing or its content does not match its name."""


class Violation(LedgerError):  # noqa: N818 (a broken rule of the ledger, not a failure of ours)
    """Stored bytes break a rule of the ledger."""

    def __init__(self, code: Code, expected: str, found: str, *place: object) -> None:
        """Name the rule and both values; a subclass may add where it was broken."""
        super().__init__(code, expected, found, *place)

    @property
    def code(self) -> Code:
        """Stable machine-readable name of the rule, upper case."""
        return Code(self.args[0])

    @property
    def expected(self) -> str:
        """The expected value."""
        return _truncate(str(self.args[1]))

    @property
    def found(self) -> str:
        """The value that was found."""
        return _truncate(str(self.args[2]))

    def __str__(self) -> str:
        return f"{self.code}: expected {self.expected}, found {self.found}"


def _truncate(text: str) -> str:
    hidden = len(text) - WORDS_MAX
    return text if hidden <= 0 else f"{text[:WORDS_MAX]}… and {hidden} characters more"
