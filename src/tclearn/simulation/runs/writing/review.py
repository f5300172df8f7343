"""Reviews a coalition before it trains in a run, a study, a threshold or a calibration."""

import time
from collections.abc import Callable
from itertools import count
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.voters import first_quorum_sets
from tclearn.consensus.quorums.analysis import (
    Fbas,
    UndecidedError,
    disjoint_quorums,
    minimum_quorum,
)
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names
from tclearn.ledger import chain
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.format.selection import count_tolerated
from tclearn.ledger.selection import count_authors_min, count_sheets_min, has_enough_authors
from tclearn.loading.data import remark_on_preparation
from tclearn.loading.data_review import review_data

from ...coalition.bootstrap import Coalition, bootstrap
from ...coalition.learning.setup.own_code_trial import try_own_code

_TIME_LIMIT_S: Final = 2.0
"""The time limit of the search for disjoint quorums, after which there is no warning."""
_NAMES_MAX: Final = 6
_SEARCH_STEPS_MAX: Final = 10_000
"""The step limit of the search. After it, the smallest quorum that was found stands for the
smallest of all."""


def review_coalition(
    scenario: Scenario,
    coalition: Coalition,
    warn: Callable[[str], None],
    alarm: Callable[[str], None] | None = None,
) -> None:
    """Check a coalition's quorums, preprocessing and custom code, and pass each warning to `warn`.

    `alarm`, if given, instead gets the warning that disjoint quorums can fork without an attacker.

    Raises:
        PluginError: Custom code does not reproduce its results.
    """
    if fork := check_disjoint_quorums(scenario):
        (alarm or warn)(fork)
    for remark in remark_on_preparation(scenario, coalition.cohort):
        warn(remark)
    on_code = (try_own_code(scenario, coalition.plan, coalition.cohort) or "").splitlines()
    on_quorum = check_smallest_quorum(coalition.genesis, has_scoring=coalition.plan.has_scoring)
    for warning in filter(None, (*on_code, check_draw(scenario), on_quorum)):
        warn(warning)


def review_scenario(scenario: Scenario, warn: Callable[[str], None]) -> None:
    """Warn about a scenario's data and coalition, for a caller that trains it on other seeds."""
    review_data([scenario], warn)
    review_coalition(scenario, bootstrap(scenario), warn)


def check_disjoint_quorums(scenario: Scenario) -> str | None:
    """A warning with two disjoint quorums, unless the scenario expects a fork."""
    if scenario.expect.agreement in ("violated", "any"):
        return None
    until = time.monotonic() + _TIME_LIMIT_S
    fbas = Fbas(first_quorum_sets(scenario))
    try:
        quorums = disjoint_quorums(fbas, lambda: time.monotonic() > until)
    except UndecidedError:
        return None
    if quorums is None:
        return None
    first, second = (
        abbreviate_names(sorted(side, key=natural_sort_key), _NAMES_MAX) for side in quorums
    )
    return (
        f"warning: {{{first}}} and {{{second}}} are disjoint quorums: they can decide differently "
        "even if all hospitals are honest\nsee tclearn quorums, or expect: {agreement: violated}"
    )


def check_smallest_quorum(genesis: Block, *, has_scoring: bool = False) -> str | None:
    """A warning if the founders' smallest quorum has too few authors or scorers for a round."""
    state = chain.start(genesis, core_hash(genesis.core))
    if not (
        has_scoring or state.genesis.comparison or state.genesis.selection or state.genesis.guide
    ):
        return None
    steps = count()
    fbas = Fbas(state.members.quorum_sets)
    quorum = minimum_quorum(fbas, lambda: next(steps) > _SEARCH_STEPS_MAX).members
    if quorum is not None:  # those without a seat may be in the next committee, so they must run
        quorum |= state.members.nodes.keys() - state.members.voters
    sheets_min = count_sheets_min(state) if has_scoring else 0
    if quorum is None or (has_enough_authors(state, quorum) and len(quorum) >= sheets_min):
        return None
    needed = f"{count_authors_min(state)} updates"
    if sheets_min > max(len(quorum), count_authors_min(state)):
        needed = f"{sheets_min} score sheets"
    return (
        f"warning: {len(quorum)} of the {len(state.contributors)} hospitals can form a quorum, but "
        f"a round needs {needed}; an outage that the ledger survives can stop the training"
    )


def check_draw(scenario: Scenario) -> str | None:
    """A warning if `training.fraction` samples so few hospitals that attackers may be half of them.

    It assumes that fewer than a third of all hospitals attack.
    """
    hospital_count = len(scenario.hospitals)
    drawn_count = scenario.training.sample_size(hospital_count)
    faulty_count = count_tolerated(hospital_count)
    needed = 2 * faulty_count + 1
    if not scenario.expects_attackers or drawn_count >= needed:
        return None
    return (
        f"warning: training.fraction draws {drawn_count} of the {hospital_count} hospitals, so a "
        f"round may have no honest majority although fewer than a third attack; draw {needed}"
    )
