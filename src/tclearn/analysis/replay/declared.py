"""Names the attacks, notices and faults that a scenario declares, and its ledger does not show.

A *notice* is a governance request, such as one to join or to roll back a model. An honest run can
have each of these gaps: an attack may change nothing, an attacker may never have its turn, and a
hospital may find no cause for its notice. They are therefore only named, and the repeated
simulation decides. See "the ledger and its scenario" in docs/spec/recomputation.md.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum, auto
from typing import Final

from tclearn.config.faults import Poison
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import abbreviate_names
from tclearn.ledger.format.notice import Notice, QualityNotice
from tclearn.simulation.coalition.governance.agenda import topic_of
from tclearn.simulation.coalition.governance.topics import About, notice_topic
from tclearn.simulation.runs.stored.walk import ChainStep

from .trainers import Retrained
from .uncompared import name_heights

_NAMES_MAX: Final = 10


class Showing(Enum):
    """How a signed update compares with the attack that the scenario declares for its round."""

    ATTACK = auto()
    """The update equals the declared attack, as recomputed here."""
    HONEST = auto()
    """The update equals the result of honest training."""
    UNKNOWN = auto()
    """The update equals neither honest training nor the attack, or the attack was not
    recomputed."""
    REPORTED = auto()
    """The update is not the honest one, and is reported as a difference.

    This happens if the run commits to its records in blocks of data, where declaring an attack does
    not excuse it.
    """


_REMARKS: Final[Mapping[Showing, str]] = {
    Showing.HONEST: (
        "The declared attack of {} did not take effect at {}: its updates equal honest training."
    ),
    Showing.UNKNOWN: (
        "The declared attack of {} was not reproduced at {}. It may have been weaker, or absent."
    ),
}


class Declarations:
    """Tracks which of a scenario's faults and governance requests appear in the run's blocks."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self._attacks = [fault for fault in scenario.faults if isinstance(fault, Poison)]
        self._without_update = list(self._attacks)
        """The declared attacks for which no update has been seen so far."""
        self._updates: dict[tuple[NodeId, Showing], set[int]] = defaultdict(set)
        """The heights of the updates under a declared attack, by author and by what they show."""
        self._notices: dict[About, set[int]] = defaultdict(set)
        """The heights of the notices on each topic, whether accepted or rejected."""
        self._has_review = False

    def add_block(self, step: ChainStep) -> None:
        """Note the notice of a block, whether it was accepted or rejected."""
        body = step.block.core.body
        self._has_review |= isinstance(body, QualityNotice)
        if isinstance(body, Notice) and (topic := notice_topic(body)) is not None:
            self._notices[topic].add(step.after.height)

    def add_update(
        self, author: NodeId, round_number: int, height: int, retrained: Retrained
    ) -> None:
        """Note an update, if an attack is declared for its author and round."""
        due = [
            attack
            for attack in self._attacks
            if attack.hospital == author and attack.active(round_number)
        ]
        if due:
            self._updates[author, _classify(retrained)].add(height)
            self._without_update = [attack for attack in self._without_update if attack not in due]

    @property
    def has_idle_attack(self) -> bool:
        """Whether an update under a declared attack equals honest training."""
        return any(showing is Showing.HONEST for _, showing in self._updates)

    def describe_gaps(self, *, is_simulated: bool) -> Iterator[str]:
        """Yield a caveat for each declared attack, notice or fault that is not confirmed.

        If `is_simulated`, the repeated simulation has checked the faults, so fewer caveats remain.
        """
        for (author, showing), heights in self._updates.items():
            if showing is Showing.HONEST or (showing is Showing.UNKNOWN and not is_simulated):
                yield _REMARKS[showing].format(author, name_heights(heights))
        if attackers := _join(map(self._name_attack, self._without_update)):
            yield (
                f"No block has an update from the rounds of a declared attack of {attackers}. "
                "Such updates were refused, or never sent."
            )
        if notices := _join(self._list_missing_notices()):
            yield f"These declared notices are in no block: {notices}."
        if self._scenario.review is not None and not self._has_review:
            yield "The scenario declares reviews of data, but no block has one."
        if not is_simulated and (faults := _join(self._list_other_faults())):
            yield f"Whether these declared faults took place was not checked: {faults}."

    def _name_attack(self, attack: Poison) -> str:
        """Name the attacker, and the attack's first round if the hospital has several."""
        if sum(other.hospital == attack.hospital for other in self._attacks) == 1:
            return attack.hospital
        return f"{attack.hospital} (from round {attack.from_round or 1})"

    def _list_missing_notices(self) -> Iterator[str]:
        for topic, count in Counter(map(topic_of, self._scenario.notices)).items():
            kind, author = topic
            missing_count = count - len(self._notices[topic])
            if missing_count > 0:
                share = f" ({missing_count} of {count})" if count > 1 else ""
                yield f"{kind} of {author}{share}"

    def _list_other_faults(self) -> Iterator[str]:
        for fault in self._scenario.faults:
            if not isinstance(fault, Poison):
                yield from [f"{fault.kind} of {node}" for node in fault.subjects] or [fault.kind]


def _classify(retrained: Retrained) -> Showing:
    if not retrained.is_equal:
        return Showing.UNKNOWN if retrained.is_attack else Showing.REPORTED
    return Showing.ATTACK if retrained.is_attack else Showing.HONEST


def _join(names: Iterable[str]) -> str:
    return abbreviate_names(sorted(set(names), key=natural_sort_key), _NAMES_MAX)
