"""The members, quorum sets and rules of a genesis as text."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import fields
from typing import Any, Final

from tclearn.config.schema.units import PPM, format_fraction
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.committee import VoterRule
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.guide import GuideRule
from tclearn.ledger.format.protection import EpochRule
from tclearn.ledger.format.selection import ComparisonRule, SelectionRule
from tclearn.ledger.format.step_limit import StepLimit
from tclearn.simulation.runs.reading.genesis_values import describe_value

_IN_HEADING: Final = frozenset({"members", "quorum_sets", "protocol", "rule", "round_count"})
_ONLY_IN_JSON: Final = frozenset({"run", "data", "environment", "unreleased"})


def describe_genesis(genesis: Genesis) -> Iterator[tuple[str, str]]:
    """Yield a label and a description for each rule of a genesis; unknown ones as plain values."""
    yield "members", list_hospitals(genesis.nodes)
    yield "rule", f"{genesis.protocol}, {genesis.rule}, {plural(genesis.round_count, 'round')}"
    for label, text in _describe_quorum_sets(genesis.quorum_sets):
        yield label, text if genesis.voters is None else f"for block 1, {text}"
    for field in fields(genesis):
        value = getattr(genesis, field.name)
        if field.init and value is not None and field.name not in _IN_HEADING | _ONLY_IN_JSON:
            plain = field.name.replace("_", " "), describe_value
            label, describe = _WORDINGS.get(field.name, plain)
            yield label, describe(value)
    if genesis.format.verdicts_state_thresholds:
        yield "tolerances", "only in the scenario; each verdict states the scores that it needed"


def list_hospitals(nodes: Iterable[NodeId]) -> str:
    """The names of some hospitals, in natural order."""
    return ", ".join(sorted(nodes, key=natural_sort_key))


def _describe_quorum_sets(quorum_sets: Mapping[NodeId, QuorumSet]) -> Iterator[tuple[str, str]]:
    owners: dict[QuorumSet, list[NodeId]] = {}
    for node in sorted(quorum_sets, key=natural_sort_key):
        owners.setdefault(quorum_sets[node], []).append(node)
    for quorum_set, nodes in owners.items():
        whose = "every member" if len(owners) == 1 else list_hospitals(nodes)
        yield "quorum set", f"{whose}: {describe_value(quorum_set)}"


def _describe_quarantine(count: int) -> str:
    return f"by a vote, after {plural(count, 'rejected candidate')}" if count else "by a vote"


def _describe_epochs(rule: EpochRule) -> str:
    what = "secure aggregation" if rule.masks else "encrypted files"
    return f"{what}, with new keys after at most {plural(rule.round_count, 'round')}"


def _describe_selection(rule: SelectionRule) -> str:
    count = "fewer than a third" if rule.leave_out is None else f"at most {rule.leave_out}"
    steps = "clips the updates, ranks them on G," if rule.clips else "ranks the updates on G,"
    return f"{steps} and leaves out {count}"


def _describe_comparison(rule: ComparisonRule) -> str:
    drawn = f"{format_fraction(rule.fraction_ppm)} of the hospitals train in a round"
    return f"its rules need at least {plural(rule.authors_min, 'update')}; {drawn}"


def _describe_step_limit(limit: StepLimit) -> str:
    lengths = f"{limit.weights / PPM:g} for weights, {limit.statistics / PPM:g} for statistics"
    if limit.falls_over is None:
        return lengths
    return f"{lengths}; it falls evenly over {plural(limit.falls_over, 'round')}"


def _describe_voters(rule: VoterRule) -> str:
    seats = f"{rule.count} are drawn or elected for each block, and a quorum is {rule.quorum}"
    return f"{seats}; the seed of the lot is {rule.seed}"


def _describe_guide(rule: GuideRule) -> str:
    factors = ", ".join(f"{factor / PPM:g}" for factor in rule.factors_ppm)
    return f"factors {factors}; trained on the root set {rule.root_set.hex()}"


_WORDINGS: Final[Mapping[str, tuple[str, Callable[[Any], str]]]] = {
    "quarantine_after": ("quarantine", _describe_quarantine),
    "norm": ("norm proofs", describe_value),
    "model": ("model", lambda model: model.tensors.hex()),
    "epochs": ("protection", _describe_epochs),
    "witness_count_max": ("witnesses", "at most {}".format),
    "selection": ("selection", _describe_selection),
    "comparison": ("comparison", _describe_comparison),
    "step_limit": ("step limit", _describe_step_limit),
    "guide": ("guide", _describe_guide),
    "voters": ("voters", _describe_voters),
    "format": ("format", lambda ledger_format: str(ledger_format.number)),
}
"""The label and the wording of a field of the genesis, by its name."""
