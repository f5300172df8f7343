"""Decides which version of tclearn may blame a run for a difference.

Every version recomputes with its own code, so a difference under any other version than the run's
may be a correction. Equal results count under all versions.
"""

import re
from typing import Final

from tclearn.datasets.semantics import LAST_WITH_PAST_RULES
from tclearn.ledger.audit.coverage import FIRST_RECOMPUTED_FORMAT
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.genesis import Genesis
from tclearn.version import __version__

_VERSION: Final = re.compile(r"([0-9]{1,4})\.([0-9]{1,4})\.([0-9]{1,4})(?:\.dev[0-9]{1,4})?")


def find_needed_version(genesis: Block) -> str | None:
    """The version to install in order to judge a chain; None if no other one does better."""
    launch, content = genesis.seal.launch, genesis.core.body
    writer = "" if launch is None else launch.environment.get("tclearn", "")
    if writer == __version__:
        return None
    if isinstance(content, Genesis) and content.format.number < FIRST_RECOMPUTED_FORMAT:
        return None  # nothing of it is recomputed
    # The run chooses this text, and must not send its auditor to a release with fewer checks.
    is_later = _list_numbers(writer) > _list_numbers(LAST_WITH_PAST_RULES)
    return writer if is_later else LAST_WITH_PAST_RULES


def _list_numbers(version: str) -> list[int]:
    match = _VERSION.fullmatch(version)
    return [] if match is None else [int(number) for number in match.groups()]
