"""The settings that some metrics need, so that a study can warn before it trains in vain.

A need counts as met unless the settings alone rule out a value. The data or the course of a run
can still leave a metric empty.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from tclearn.fl.aggregation.tolerance import UNWEIGHTED_RULES

if TYPE_CHECKING:
    from tclearn.config.faults import Poison
    from tclearn.config.scenario import Scenario


class CellSettings(NamedTuple):
    """The settings of a cell that are known before it runs."""

    scenario: "Scenario"
    poisons: "Sequence[Poison]"
    """The poisoning attacks of the scenario, and those of the study's faulty hospitals."""
    has_target: bool
    """Whether the cell's runs measure the success of a targeted attack, if only as a control."""


class Need(NamedTuple):
    """A condition on the settings of a cell."""

    is_met: Callable[[CellSettings], bool]
    description: str
    """The required setting, phrased to follow "it needs"."""


def _may_have_test_set(cell: CellSettings) -> bool:
    data = cell.scenario.data
    # Files of arrays or images can bring their own test set.
    may_bring_one = bool(data.files) and (data.has_image_files or not data.names_outcome)
    return bool(data.test_fraction_ppm or data.test) or may_bring_one


def _may_report_weights(cell: CellSettings) -> bool:
    section = cell.scenario.combination
    return section is not None and set(section.rules).isdisjoint(UNWEIGHTED_RULES)


TEST_SET: Final = Need(_may_have_test_set, "a `data.test_fraction` above 0")
BASELINES: Final = Need(
    lambda cell: cell.scenario.training.baselines != "none", "`training.baselines: all`"
)
PRIVACY: Final = Need(lambda cell: cell.scenario.privacy is not None, "the `privacy` section")
POISON: Final = Need(lambda cell: bool(cell.poisons), "a `poison` fault")
TARGET: Final = Need(
    lambda cell: cell.has_target,
    "a `backdoor` or `missed-class` attack, or a custom attack that declares its `trigger`",
)
UPDATE_WEIGHTS: Final = Need(
    _may_report_weights,
    "`combination.rules` that report the weight of each update, which plain averaging and "
    f"the rules {', '.join(UNWEIGHTED_RULES)} do not",
)
