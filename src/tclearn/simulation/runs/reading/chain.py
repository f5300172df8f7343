"""Chooses the replica of a run's ledger that a command reads, and warns if others differ.

A command calls `open_chain` once, and hands the result to everything that reads blocks.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from tclearn.formatting.humanize import abbreviate_names, plural
from tclearn.ledger.audit.reference import Reference, choose_reference
from tclearn.osutil.signals import write_stderr

_NAMES_MAX: Final = 5


def open_chain(run: Path) -> Reference:
    """Choose the replica that stands for a run, and warn on stderr about that choice if needed.

    Raises:
        StoreError: When ``run`` is not a run directory.
    """
    reference = choose_reference(run)
    if remarks := list(describe_choice(reference)):
        write_stderr(f"{run}: {'; '.join(remarks)}; see tclearn audit")
    return reference


def describe_choice(reference: Reference) -> Iterator[str]:
    """Yield a phrase for each caveat on the chosen replica, such as a fork or a damaged copy."""
    name = reference.directory.name
    if reference.others:
        yield f"{_join(reference.others)} have a different genesis from {name}, which is read"
    if reference.rivals:
        branch = "whose model the run tested" if reference.is_scored else "the longest one"
        yield (
            f"a second certified branch, held by {_join(reference.rivals)}, begins at block "
            f"{reference.fork_height}; this output follows the branch of {name}, {branch}"
        )
    if reference.damaged:
        copies = plural(len(reference.damaged), "damaged replica")
        yield f"the run has {copies} ({_join(reference.damaged)}), so that of {name} is read"
    if reference.state is not None and not reference.is_intact:
        yield f"{name} is damaged, and is read anyway, so its verdicts may be forged"
    if reference.is_scored is False:
        yield f"{name} lacks the last block of the chain whose model the run reports"
    scored_height, state = reference.scored_height, reference.state
    if scored_height is not None and state is not None and scored_height < state.models[-1].height:
        yield f"the run has scored the model of block {scored_height}, and {name} has a later one"


def _join(folders: Sequence[Path]) -> str:
    return abbreviate_names([folder.name for folder in folders], _NAMES_MAX)
