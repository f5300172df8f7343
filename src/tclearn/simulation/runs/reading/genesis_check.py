"""Compares a recorded genesis with the one that its committed scenario gives, field by field.

Every field is compared unless `EXCEPTIONS` lists it, so a new field needs no work here. Source:
docs/spec/recomputation.md, the ledger and its scenario.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from typing import Final, cast

from tclearn.config.scenario import Scenario
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.genesis import QUORUM_SETS, Genesis, run_digest
from tclearn.loading.scenario import committed_scenario_digest

from ...coalition.learning.setup.precision import is_built_in_on_cpu
from .genesis_values import describe_value, split_value

_OF_THE_WRITER: Final = "It describes the program that wrote the run, which no scenario fixes."
_COMPUTED: Final = "Other libraries may compute it differently; `commitments` compares it."
_FROM_TRIAL: Final = "It comes from a calibration run, which level L5 recomputes."

EXCEPTIONS: Final[Mapping[str, str]] = {
    "format": _OF_THE_WRITER,
    "environment": _OF_THE_WRITER,
    "unreleased": _OF_THE_WRITER,
    "norm.edition": _OF_THE_WRITER,
    "model": _COMPUTED,
    "frozen": _COMPUTED,
    "data.global_set": _COMPUTED,
    "data.hospitals.*.train": _COMPUTED,
    "data.hospitals.*.local": _COMPUTED,
    "data.blocks.hospitals": _COMPUTED,
    "data.blocks.global_set": _COMPUTED,
    "data.blocks.withdrawals": _COMPUTED,
    "data.blocks.sets": _COMPUTED,
    "guide.root_set": _COMPUTED,
    "step_limit.weights": _FROM_TRIAL,
    "step_limit.statistics": _FROM_TRIAL,
}
"""The genesis fields that may differ from what the scenario gives, each with the reason."""

_FROM_INPUTS: Final = (
    "data.hospitals.*.row_count",
    "norm.length",
    "norm.quantiser",
    "norm.layers",
)
"""The fields that also depend on the data or on the size of the model."""
_SHOWN_MAX: Final = 5
"""The most fields that a finding spells out."""
_VALUE_MAX: Final = 120
"""The most characters of one value in a finding."""


@dataclass(frozen=True, slots=True)
class Contradiction:
    """A field of a genesis that is not what its scenario gives."""

    path: str
    """The names from the genesis down to the field, joined by dots."""
    expected: object
    """The value that the scenario gives."""
    found: object
    """The recorded value."""

    @property
    def depends_on_inputs(self) -> bool:
        """Whether other data, or a model of another size, would explain the difference."""
        return _is_listed(self.path, _FROM_INPUTS)


def find_contradictions(scenario: Scenario, rebuilt: Genesis, block: Block) -> list[Contradiction]:
    """Compare the genesis block of a run with the genesis that was rebuilt from its scenario."""
    recorded = cast("Genesis", block.core.body)
    # The rebuilt digest is that of today's format, and may cover a substitute for a private list.
    digest = committed_scenario_digest(scenario, recorded.format.number)
    run = run_digest(digest, scenario.data.semantics)
    if not recorded.format.has_launch:
        run = recorded.run  # it covered the writer's sources then
    # A ledger sorts the entries of a quorum set, and a scenario may give them in any order.
    quorum_sets = QUORUM_SETS.read(QUORUM_SETS.write(rebuilt.quorum_sets))
    expected = replace(rebuilt, scenario=digest, run=run, quorum_sets=quorum_sets)
    contradictions = list(_compare("", expected, recorded))
    launch = block.seal.launch
    if launch is not None and recorded.format.has_restarts:
        planned = scenario.ledger.barrier_every
        if planned is None and launch.barrier_every == 1 and not is_built_in_on_cpu(scenario):
            planned = 1  # see `launch_with_nonces`
        contradictions += _compare("barrier_every", planned, launch.barrier_every)
    return contradictions


def _compare(path: str, expected: object, found: object) -> Iterator[Contradiction]:
    if expected == found or _is_listed(path, EXCEPTIONS):
        return
    expected_parts = split_value(expected)
    recorded_parts = split_value(found)
    if expected_parts is None or recorded_parts is None:
        yield Contradiction(path, expected, found)
        return
    for name in {**expected_parts, **recorded_parts}:
        yield from _compare(
            f"{path}.{name}".removeprefix("."), expected_parts.get(name), recorded_parts.get(name)
        )


def _is_listed(path: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(path, pattern) for pattern in patterns)


def describe_contradictions(contradictions: Sequence[Contradiction]) -> Violation:
    """One violation for all contradictions of a genesis."""
    # The rules come first, or the entries of many hospitals would crowd them out.
    shown = sorted(contradictions, key=lambda contradiction: contradiction.path.count("."))[
        :_SHOWN_MAX
    ]
    expected = "; ".join(
        f"{contradiction.path} {_shorten(contradiction.expected)}" for contradiction in shown
    )
    found = "; ".join(
        f"{contradiction.path} {_shorten(contradiction.found)}" for contradiction in shown
    )
    if len(contradictions) > len(shown):
        found += f"; {len(contradictions) - len(shown)} more"
    return Violation(Code.RULES_DIFFER, f"a genesis with {expected}", f"one with {found}")


def _shorten(value: object) -> str:
    text = describe_value(value)
    return text if len(text) <= _VALUE_MAX else f"{text[:_VALUE_MAX]}…"
