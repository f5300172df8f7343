"""The slots of a stored run as histories, and why its hospitals still wait at the end."""

from contextlib import suppress
from itertools import islice

from tclearn.config.errors import SimulationError
from tclearn.config.faults import Firewall, Silence
from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.ledger.audit.reference import Reference
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult, find_chain
from tclearn.simulation.runs.stored.walk import ChainStep, walk

from .reasons import describe_waits, select_quorum_sets
from .run_trace import SlotLines, collect_lines, read_history
from .steps import History


class RunSlots:
    """Reads collected slots with the faults and the quorum sets that were in force in each."""

    def __init__(self, run: RunResult, lines: SlotLines, chain: Reference | None = None) -> None:
        self._lines = lines
        self._scenario = run.scenario
        with suppress(SimulationError):
            self._scenario = expand_faults(run.scenario)
        chain = chain or find_chain(run)
        self._state = None if chain is None else chain.state
        self._rounds: dict[int, int] = {}
        """By slot, its round of learning; read only if a fault depends on it."""
        by_round = any(isinstance(fault, Firewall | Silence) for fault in self._scenario.faults)
        if chain is not None and by_round:
            states = (step.after for step in walk(chain.directory) if isinstance(step, ChainStep))
            for state in islice(states, max(lines.by_slot, default=0)):
                self._rounds[state.height + 1] = state.round_count + 1

    def read(self, slot: int) -> History:
        """The history of a collected slot.

        Raises:
            ReportError: A line of the trace is malformed.
        """
        return read_history(
            self._lines,
            slot,
            self._find_round(slot),
            self._scenario.instances,
            self._scenario.faults,
            self._find_quorum_sets(slot),
        )

    def _find_round(self, slot: int) -> int:
        """The round of a slot; beyond the end of the ledger, each slot counts as a round."""
        last, number = max(self._rounds.items(), default=(0, 0))
        return self._rounds.get(slot, number + slot - last)

    def _find_quorum_sets(self, slot: int) -> QuorumSets:
        if self._state is None or slot > self._state.height + 1:
            return {}  # the members may have changed in a block that cannot be read
        declared = self._state.trust_at(slot).quorum_sets
        return select_quorum_sets(self._scenario.protocol.name, declared)


def explain_halt(run: RunResult) -> tuple[str, ...]:
    """Explain the waits in each slot that an honest hospital has left open, the last slot first.

    The result is empty if quorum sets explain no wait, or the trace cannot be read.
    """
    accounts = run.facts.accounts.hospitals.values() if run.facts.accounts else ()
    open_slots = {account.height + 1 for account in accounts if not account.byzantine}
    sentences: list[str] = []
    with suppress(ReportError):
        lines = collect_lines(run.events(), open_slots)
        slots = RunSlots(run, lines)
        for slot in sorted(lines.by_slot, reverse=True):
            sentences += describe_waits(slots.read(slot).waits, f" in slot {slot}")
    return tuple(sentences)
