"""The differences between one ledger format and the current one."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeAlias

from tclearn.consensus.leaders import leader_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..checkpoint import log_origin
from ..scalars import same

Map: TypeAlias = dict[str, Any]
"""A decoded map."""


@dataclass(frozen=True, slots=True)
class Format:
    """A format; the defaults are those of the format that is written now."""

    number: int
    """What its records say as their version."""
    as_now: Callable[[Map], Map] = same
    """The map of a core in the words of the format that is written now. Raises `Violation`."""
    leader: Callable[[int, Iterable[NodeId]], NodeId] = leader_of
    """Whose turn it is in a slot, among those who may lead."""
    signer: Callable[[Digest, str], str] = log_origin
    """The name by which a node signs heads of logs on a chain."""
    notices_name_slot: bool = True
    """Whether what is signed for a notice names its slot."""
    notices_change_members: bool = True
    """Whether notices of membership change who decides; else they only state something."""
    refusals_settle: bool = True
    """Whether a quarantine that was turned down settles what had led to it, and only who puts a
    model forward answers for it; else every rejected model counts against its only author."""
