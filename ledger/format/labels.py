"""The label under which tables and charts show a block.

The ledger stores the type `rejected` for everything that was not adopted. Readers would take that
to mean a rejected model, so the other cases have labels of their own.
"""

from typing import Final

from .block import Core, RecordType
from .candidate import EndCandidate
from .notice import Notice

EMPTY: Final = "empty"
"""The label of a slot in which no proposal arrived in time, or no quorum agreed on a verdict."""
POSTPONED: Final = "postponed"
"""The label of a rejected proposal to close the ledger, which a later leader makes again."""
DECLINED: Final = "declined"
"""The label of a rejected governance request, such as a request to join."""


def label_block(core: Core) -> str:
    """Return the type of a block, or `EMPTY`, `POSTPONED` or `DECLINED`."""
    if core.type is RecordType.REJECTED:
        if core.body is None:
            return EMPTY
        if isinstance(core.body, EndCandidate):
            return POSTPONED
        if isinstance(core.body, Notice):
            return DECLINED
    return core.type.value
