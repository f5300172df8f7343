"""The differences between one ledger format and the current one.

Stored ledgers must stay readable. Code that behaved differently in an earlier format asks the
ledger's `Format` which behaviour applies, instead of comparing version numbers.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeAlias

from tclearn.consensus.leaders import leader_of
from tclearn.consensus.statements import SCORE_COUNT_MAX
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
    """The version number in its records."""
    as_now: Callable[[Map], Map] = same
    """Converts the map of a core to the current format. Raises `Violation`."""
    leader: Callable[[int, Iterable[NodeId]], NodeId] = leader_of
    """Chooses the leader of a slot among the eligible nodes."""
    signer: Callable[[Digest, str], str] = log_origin
    """The name by which a node signs checkpoints on a chain."""
    notices_name_slot: bool = True
    """Whether the signed content of a notice includes its slot."""
    notices_change_members: bool = True
    """Whether membership notices change the deciding members; otherwise they are only recorded."""
    rejection_clears_count: bool = True
    """Whether a rejected quarantine request resets the member's count of rejected models, and a
    model counts only against a sole author who also proposed it. Otherwise every rejected model
    counts against its only author."""
    has_launch: bool = True
    """Whether the genesis seal has a launch; otherwise the genesis has the environment."""
    has_restarts: bool = True
    """Whether hospitals sign under a new nonce after each resume point."""
    verdicts_state_thresholds: bool = True
    """Whether a verdict on a model signs the thresholds that it applied."""
    score_count_max: int = SCORE_COUNT_MAX
    """The maximum number of scores in one verdict."""
    keys_records: bool = True
    """Whether record digests are keyed, so that a list of them cannot confirm a guessed record."""
    withholds_quality: bool = True
    """Whether the data blocks of a run with differential privacy state no quality."""
    lists_submitted: bool = True
    """Whether a model that is built from single updates lists all that were submitted."""
    counts_only_rounds: bool = True
    """Whether the summary of a run counts as rejected only the blocks that end a round."""
    counts_rejected_ends: bool = False
    """Whether the summary of a run counts a rejected end of the ledger as a rejected round."""
    leads_whole_round: bool = True
    """Whether one hospital leads all slots of a masked round."""
    rekeys_after_losses: bool = True
    """Whether a rejected model, or a round lost before its collection, can make new keys due."""
    draws_only_invited: bool = True
    """Whether inviting few trainers reduces the number that are drawn; otherwise other hospitals
    fill the remaining places."""
    offsets_risks: bool = True
    """Whether a private model's predictions and test results correct its mean risk."""
