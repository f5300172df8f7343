"""The evidence for a *recall*: a rollback of an accepted model that later proves harmful.

G is the shared validation set. Source: docs/spec/ledger-format.md, recalls.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated, Final

from .codec import codec, with_check
from .scalars import Positive, schema_violation

TRIGGER_VALUE_MAX: Final = 10**12
"""The largest magnitude of a trigger's value, in millionths."""
TRIGGER_FEATURES_MAX: Final = 1000
"""The maximum number of features in a backdoor trigger."""

_Ppm = Annotated[int, range(1_000_001)]
_Feature = tuple[int, Annotated[int, range(-TRIGGER_VALUE_MAX, TRIGGER_VALUE_MAX + 1)]]


class RecallGround(StrEnum):
    """Why a model is recalled."""

    BACKDOOR = "backdoor"
    """The model responds to a backdoor trigger on the shared validation set."""
    GLOBAL_HARM = "global-harm"
    """The model is less accurate on the shared validation set than an earlier one."""
    LOCAL_HARM = "local-harm"
    """The model is less accurate on the requesting hospital's own patients."""
    LEAKED_KEY = "leaked-key"
    """The model contains an update that a thief signed with the requesting hospital's key."""

    @property
    def is_checkable(self) -> bool:
        """Whether every member can reproduce the measurement, or must trust the requester."""
        return self in (RecallGround.BACKDOOR, RecallGround.GLOBAL_HARM)


@dataclass(frozen=True, slots=True)
class Trigger:
    """A backdoor that later models must not have."""

    label: int
    """The index of the class that the trigger makes the model predict."""
    features: Annotated[tuple[_Feature, ...], range(1, TRIGGER_FEATURES_MAX + 1)]
    """Input columns with their values in millionths, sorted."""
    limit: _Ppm
    """The largest effect that the trigger may have on later candidates, on the shared validation
    set, in millionths."""


@dataclass(frozen=True, slots=True)
class RecallEvidence:
    """The measurements with which a hospital justifies its request to roll back a harmful model."""

    ground: RecallGround
    """The reason for the recall."""
    tested: Positive
    """The height of the model in which the problem was found."""
    measured: tuple[_Ppm, _Ppm] | None = None
    """Trigger effect or accuracy of the good model and the tested one; None for a leaked key."""
    trigger: Trigger | None = None
    """The trigger of a backdoor."""


def _check_parts(evidence: RecallEvidence) -> None:
    if (evidence.trigger is not None) is not (evidence.ground is RecallGround.BACKDOOR):
        raise schema_violation("a trigger with a backdoor, and only there", evidence.ground.value)
    if (evidence.measured is None) is not (evidence.ground is RecallGround.LEAKED_KEY):
        raise schema_violation(
            "measurements with every ground but a leaked key", evidence.ground.value
        )


RECALL_EVIDENCE = with_check(codec(RecallEvidence), _check_parts)

CHECKED: Final = "checked"
"""The name of the verdict score which says that the signer confirmed a recall by measuring."""
TRUSTED: Final = "trusted"
"""The name of the verdict score which says that the signer trusted the recall's requester."""
PENDING_REASON: Final = "evidence"
"""The reason for rejecting the end of the run while the signer holds unrecorded evidence."""
RECALL_PENDING: Final = "recall-pending"
"""The reason for rejecting the end of the run while the signer's own recall is undecided."""
REQUEST_PENDING: Final = "request"
"""The reason for rejecting the end of the run while another request is undecided, or may come."""
POSTPONING_REASONS: Final = frozenset({RECALL_PENDING, REQUEST_PENDING})
"""If the end of the run is rejected for one of these reasons, that is not a rejected round."""
