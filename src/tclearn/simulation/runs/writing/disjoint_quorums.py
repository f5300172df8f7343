"""Checks quorum intersection before a run."""

import time

from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.consensus.quorums.analysis import Fbas, UndecidedError, disjoint_quorums
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names
from tclearn.osutil.signals import write_stderr

_TIME_LIMIT_S = 2.0
"""The time limit of the check; if it is exceeded, the run starts without a warning."""
_NAMES_MAX = 6


def warn_of_disjoint_quorums(scenario: Scenario) -> None:
    """Warn, with an example, if two quorums are disjoint.

    There is no warning if the scenario expects agreement to be violated.
    """
    if scenario.expect.agreement in ("violated", "any"):
        return
    until = time.monotonic() + _TIME_LIMIT_S
    fbas = Fbas(declared_quorum_sets(scenario.protocol, scenario.founders))
    try:
        quorums = disjoint_quorums(fbas, lambda: time.monotonic() > until)
    except UndecidedError:
        return
    if quorums is not None:
        first, second = (
            f"{{{abbreviate_names(sorted(side, key=natural_sort_key), _NAMES_MAX)}}}"
            for side in quorums
        )
        write_stderr(
            f"warning: {first} and {second} are disjoint quorums: they can decide differently "
            "even if all hospitals are honest\nsee tclearn quorums, or expect: "
            f"{{agreement: violated}}"
        )
