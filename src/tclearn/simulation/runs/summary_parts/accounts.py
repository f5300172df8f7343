"""The summary lines on why rounds were lost, and on hospitals left out of sums as suspects."""

from collections.abc import Sequence
from typing import Final

from tclearn.formatting.humanize import abbreviate_names, plural

from ...coalition.accounts import Accounts, CapturedCommittee, Cause, LossAccount, SlotLoss
from .part import Lines

_NAMES_MAX: Final = 6
_ROLES: Final = {
    Cause.REJECTED: "by ",
    Cause.SPLIT_VERDICTS: "rejected by ",
    Cause.TOO_FEW_SHEETS: "none from ",
    Cause.TOO_FEW_FOR_RULE: "none from ",
    Cause.TOO_FEW_FOR_SUM: "none from ",
    Cause.UNOPENED_SUM: "missing from ",
}
"""The words that precede the hospitals of a lost round, if its cause does not give their role."""
_CAPTURES: Final = {
    "halt": "enough to block every quorum",
    "fork": "enough to fork the ledger",
    "quorum": "a whole quorum, which accepted the model regardless of its validation",
}


def describe_loss(loss: SlotLoss | LossAccount) -> str:
    """Describe why a round was lost, and name the hospitals concerned."""
    details = [loss.detail] if loss.detail else []
    if loss.hospitals:
        details.append(_ROLES.get(loss.cause, "") + abbreviate_names(loss.hospitals, _NAMES_MAX))
    return loss.cause.words + (f" ({'; '.join(details)})" if details else "")


def count_undecided(accounts: Accounts | None) -> int:
    """Count the rounds whose candidate was validated, but neither accepted nor rejected."""
    losses = accounts.losses if accounts else ()
    with_candidate = (loss for loss in losses if loss.cause.had_candidate)
    return sum(loss.rounds for loss in with_candidate if loss.cause is not Cause.REJECTED)


def capture_rows(captured: Sequence[CapturedCommittee]) -> Lines:
    """Yield lines on each voting committee in which faulty hospitals held too many seats."""
    for committee in captured:
        faulty, voters = committee.faulty, committee.voters
        seats = f"{len(faulty)} of the {plural(len(voters), 'seat')} for block {committee.height}"
        yield "captured", f"faulty hospitals held {seats}, {_CAPTURES[committee.kind]}"
        yield "captured", f"faulty voters: {', '.join(faulty)}"
        if others := [name for name in voters if name not in faulty]:
            yield "captured", f"other voters: {', '.join(others)}"


def loss_rows(accounts: Accounts) -> Lines:
    """Yield a line per cause of lost rounds, except rejection, and one on suspects left out."""
    losses = (loss for loss in accounts.losses if loss.rounds and loss.cause is not Cause.REJECTED)
    for loss in losses:
        yield "lost", f"{plural(loss.rounds, 'round')}: {describe_loss(loss)}"
    omissions = [
        f"{name} from {plural(account.omitted, 'sum')}"
        for name, account in accounts.hospitals.items()
        if account.omitted
    ]
    if omissions:
        yield "left out", f"{', '.join(omissions)}, on suspicion of blocking an earlier sum"
