"""What the protocol tells an observer about other hospitals' patients, without any attack."""

from dataclasses import dataclass
from typing import Final

from tclearn.simulation.coalition.bootstrap import Coalition

from .transcript import ObserverTranscript

_BYTES_PER_VALUE: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class Given:
    """The data and the exact statistics that an observer receives."""

    records: int
    """The number of whole records: the shared validation set and the root set, which every member
    holds, and other hospitals' images in data reviews."""
    sums: int
    """The number of other hospitals whose exact counts and sums it gets, for the preprocessing or
    in data reviews."""
    local_scores: int
    """The number of other hospitals' exact scores on their local validation sets."""


def count_given(transcript: ObserverTranscript, coalition: Coalition) -> Given:
    """Count what an observer has read, and what members exchange before the first message."""
    cohort, own = coalition.cohort, transcript.own
    image_bytes = sum(size for (owner, _), size in transcript.images.items() if owner not in own)
    records = image_bytes // (_BYTES_PER_VALUE * coalition.plan.model.input_count)
    summed = set(transcript.summed)
    if own:
        records += len(cohort.global_set) + len(cohort.root_set)
        summed.update(coalition.nodes if cohort.shares_sums else ())
    return Given(
        records=records,
        sums=len(summed - own),
        local_scores=sum(node not in own for node, _ in transcript.local_scores),
    )
