"""The columns and types of a run's tables, shared by writer and reader.

A *number* may be infinite, and is left empty if it is missing or NaN.
"""

from collections.abc import Mapping
from typing import Final, Literal

Kind = Literal["text", "whole", "whole or empty", "number", "truth"]

COLUMNS: Final[Mapping[str, Mapping[str, Kind]]] = {
    "rounds": {
        "height": "whole",
        "type": "text",
        "proposer": "text",
        "authors": "text",
        "global_score": "whole or empty",
        "global_loss": "number",
        "accept_count": "whole",
        "reject_count": "whole",
        "reject_reasons": "text",
        "voter_count": "whole",
        "decided_us": "whole",
        "round_number": "whole or empty",
        "cause": "text",
        "late": "text",
    },
    "verdicts": {
        "slot": "whole",
        "hospital": "text",
        "accept": "truth",
        "reason": "text",
        "global_score": "whole or empty",
        "local_score": "whole or empty",
        "time_us": "whole",
    },
    "updates": {
        "slot": "whole",
        "hospital": "text",
        "norm": "number",
        "sent_norm": "number",
        "over_bound": "truth",
        "poisoned": "truth",
        "forged": "truth",
        "refused_count": "whole",
        "refused_by": "text",
        "fate": "text",
        "kept_share": "number",
        "whole_loss": "whole or empty",
        "weight": "number",
    },
    "messages": {
        "sender": "text",
        "receiver": "text",
        "message_count": "whole",
        "size_bytes": "whole",
        "held_count": "whole",
        "dropped_count": "whole",
        "lost_count": "whole",
        "resent_count": "whole",
    },
    "costs": {
        "hospital": "text",
        "height": "whole",
        "signature_count": "whole",
        "busy_us": "whole",
        "message_count": "whole",
        "size_bytes": "whole",
    },
    "stages": {
        "hospital": "text",
        "kind": "text",
        "stage": "text",
        "busy_us": "whole",
        "message_count": "whole",
        "size_bytes": "whole",
        "clear_bytes": "whole",
    },
}
"""Column to kind, by table; in the order in which they are written."""
LATER_COLUMNS: Final = frozenset(
    {
        "round_number",
        "cause",
        "late",
        "kept_share",
        "whole_loss",
        "weight",
        "lost_count",
        "resent_count",
        "own_score",
        "own_with_global_score",
    }
)
"""The columns that some runs lack, such as those of earlier releases."""

PER_UNIT: Final = 1_000_000
"""Scores are stored in millionths, and times in microseconds."""


def name_converted(column: str) -> str | None:
    """The name of a column in its usual unit, `x_score_fraction` or `x_s`; None if it has none."""
    if column.endswith("_score"):
        return f"{column}_fraction"
    return f"{column.removesuffix('_us')}_s" if column.endswith("_us") else None
