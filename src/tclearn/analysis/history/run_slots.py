"""Builds the history of each slot of a stored run, and explains why the run halted."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from tclearn.config.errors import ScenarioError, SimulationError
from tclearn.config.faults import Firewall, Silence
from tclearn.config.names.vocabulary import FAULT_EXAMPLES
from tclearn.config.scenario import Scenario
from tclearn.config.schema.notices import Replace
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit.reference import Reference
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.adversaries.fault_model import find_lost_keys
from tclearn.simulation.engine.network import resolve_links
from tclearn.simulation.engine.network.broken_routes import BrokenRoutes
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.chain_facts import read_chain_facts
from tclearn.simulation.runs.reading.results import RunResult, find_chain

from .faults import Circumstances
from .reasons import Wait, describe_waits
from .run_trace import SlotLines, collect_lines, read_history
from .steps import History


class RunSlots:
    """Builds the histories of a run's slots, with the faults and quorum sets in force in each."""

    def __init__(self, run: RunResult, lines: SlotLines, chain: Reference | None = None) -> None:
        self._lines = lines
        self._scenario = run.scenario
        with suppress(SimulationError):
            self._scenario = expand_faults(run.scenario)
        self._routes = find_broken_routes(self._scenario)
        self._faults = self._scenario.faults
        if self._routes is not None:
            self._faults += self._routes.list_separations(self._scenario.instances)
        notices = self._scenario.notices
        self._key_losses = [notice for notice in notices if isinstance(notice, Replace)]

        chain = chain or find_chain(run)
        self._state = None if chain is None else chain.state
        self._rounds: dict[int, int] = {}
        """By slot, its round of learning; read only if a fault or a lost key depends on it."""
        by_round = any(isinstance(fault, Firewall | Silence) for fault in self._scenario.faults)
        if by_round or self._key_losses:
            self._rounds = read_chain_facts(chain).rounds

    def read(self, slot: int) -> History:
        """The history of a collected slot.

        Raises:
            ReportError: A line of the trace is malformed.
        """
        now, quorum_sets = self._find_circumstances(slot), self._find_quorum_sets(slot)
        return read_history(self._lines, slot, now, self._scenario.protocol.name, quorum_sets)

    def explain_deadlock(self, slot: int, waits: Mapping[str, Wait], time_us: int) -> Iterator[str]:
        """Yield advice if an outage is set to end after a round that it keeps from finishing."""
        now, sets = self._find_circumstances(slot), self._find_quorum_sets(slot)
        ending = [
            fault for fault in now.faults if fault.rounds.last and fault.active(now.round_number)
        ]
        later = replace(now, faults=[fault for fault in now.faults if fault not in ending])

        def has_quorum(lane: str, moment: Circumstances) -> bool:
            return lane in greatest_quorum(sets.keys() - moment.find_absences(time_us, lane), sets)

        if any(has_quorum(lane, later) and not has_quorum(lane, now) for lane in waits):
            timed = "partition" if any(fault.kind == "firewall" for fault in ending) else "crash"
            yield (
                f"An outage was to end after its 'until_round', but round {now.round_number} cannot"
                f" finish while it lasts. End it at a time instead, as in {FAULT_EXAMPLES[timed]}."
            )

    def _find_circumstances(self, slot: int) -> Circumstances:
        return Circumstances(
            instances=self._scenario.instances,
            faults=self._faults,
            round_number=self._find_round(slot),
            routes=self._routes,
            keyless=self._find_keyless(slot),
        )

    def _find_keyless(self, slot: int) -> dict[NodeId, int]:
        """The hospitals whose lost key is not yet replaced in a slot, with the round of loss."""
        memberships = () if self._state is None else self._state.memberships
        recorded = (members for members in memberships if members.since <= slot)
        return find_lost_keys(self._key_losses, recorded, self._find_round(slot))

    def _find_round(self, slot: int) -> int:
        """The round of a slot; beyond the end of the ledger, each slot counts as a round."""
        last, number = max(self._rounds.items(), default=(0, 0))
        return self._rounds.get(slot, number + slot - last)

    def _find_quorum_sets(self, slot: int) -> QuorumSets:
        if self._state is None or slot > self._state.height + 1:
            return {}  # the members may have changed in a block that cannot be read
        return self._state.trust_at(slot).quorum_sets


def find_broken_routes(scenario: Scenario) -> BrokenRoutes | None:
    """The broken routes of a stored run; None if a file of its network cannot be read."""
    try:
        links = resolve_links(scenario.network, scenario.hospitals, scenario.seed, scenario.faults)
    except ScenarioError, SimulationError:
        return None
    return BrokenRoutes(links)


def find_last_waits(run: RunResult) -> tuple[dict[int, Mapping[str, Wait]], list[str]]:
    """Return why hospitals still wait in each slot that an honest one left open, latest first.

    The second result names the outages that cannot end. Both are empty without a readable trace.
    """
    accounts = run.facts.accounts.hospitals.values() if run.facts.accounts else ()
    open_slots = {account.height + 1 for account in accounts if not account.byzantine}
    try:
        lines = collect_lines(run.events(), open_slots)
        slots = RunSlots(run, lines)
        waits = {slot: slots.read(slot).waits for slot in sorted(lines.by_slot, reverse=True)}
    except ReportError:
        return {}, []
    last = max(open_slots, default=0)
    return waits, [*slots.explain_deadlock(last, waits.get(last, {}), run.facts.simulated_us or 0)]


def explain_halt(run: RunResult) -> tuple[str, ...]:
    """Return sentences that say which quorums the hospitals of a halted run are waiting for."""
    sentences: list[str] = []
    waits_by_slot, outages = find_last_waits(run)
    for slot, waits in waits_by_slot.items():
        described = [*describe_waits(waits, f" for block {slot}")]
        # The hospitals in later slots may be waiting for one that cannot catch up.
        is_cause = any(wait.lacks_late_votes for wait in waits.values())
        sentences = described + sentences if is_cause else sentences + described
    return *outages, *sentences
