"""The table of observers and what each of them decrypts of a run's traffic."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.crypto.channel import SessionKeys, Suite
from tclearn.crypto.keys.identity import NodeId, natural
from tclearn.ledger.audit.subject import replica_directories
from tclearn.ledger.format.epoch import EpochCandidate

from ..adversaries import expanded, lying_hospitals
from ..replay.audit import inputs_of, main_group
from ..replay.report import Progress, ReplayReport, ReplayReportBuilder
from ..replay.rerun import compare_replicas, replayed
from ..runs.inputs import RunInputs
from ..runs.summary import stated_by
from ..runs.wiretap import Content, Wiretap, readable
from ..runtime.directory import RunDirectory
from ..runtime.findings import WHOLE
from ..scenario.faults import hospital_of
from ..scenario.scenario import Scenario
from .knowledge import Knowledge
from .on_disk import epochs_of, members_of, recorded
from .patients import Reconstruction, check_invertible, reconstruct
from .years import DEFAULT, KEYS_SUITE, NAMES, Algorithm, Years, opens, steps

ONE_HOSPITAL: Final = "one hospital"
"""How the name of the observer begins that is a single member."""

TOGETHER_MAX: Final = 8
"""Rows for hospitals that put together what they have, at most."""


@dataclass(frozen=True, slots=True)
class ObserverRow:
    """One row: what an observer has, of what there is."""

    observer: str
    """Who it is."""
    updates: int
    """Single updates of others that it opens."""
    updates_of: int
    """All of others."""
    sums: int
    """Sums of updates."""
    models: int
    """Models after the first."""
    read_ppm: int
    """Bytes on the wire that it can read, in millionths of all."""
    reconstruction: Reconstruction | None = None
    """How near gradient inversion brings it to patients, if asked for and if it has anything."""


@dataclass(frozen=True, slots=True)
class Matrix:
    """Who sees what."""

    rows: tuple[ObserverRow, ...]
    """By observer."""
    sums: int
    """Sums that anybody opened."""
    models: int
    """Models that were proposed."""


def observe(
    run: Path,
    progress: Progress,
    data: Path | None = None,
    years: Years = DEFAULT,
    *,
    patients: bool = False,
) -> tuple[Matrix | None, ReplayReport]:
    """Do a run again, listen to all of it, and let observers open what they can.

    Args:
        run: The run directory.
        progress: Called with what is being done, how far it is, and how far it goes.
        data: The data that the run learned from, if they are not where they were.
        years: When which algorithm is broken.
        patients: Whether observers try to reconstruct patients.

    Returns:
        Who sees what, if the run can be done again; and whether that was the recorded run.

    Raises:
        ScenarioError: When ``data`` are others.
        StoreError: When ``run`` is not a run directory, a file cannot be read, or there is no room
            for the replay.
    """
    tally = ReplayReportBuilder()
    group = main_group(run, tally)
    inputs = None if group is None else inputs_of(run, group, tally, data, alone=True)
    if group is None or inputs is None:
        return None, tally.report()
    if patients:
        check_invertible(inputs)
    tap = tap_of(inputs)
    with replayed(inputs, progress, follower=tap) as (again, outcome):
        whole = outcome.stopped_by is None and stated_by(run).status in WHOLE
        compare_replicas(run, group.replicas, again, inputs, tally, whole=whole)
        matrix = matrix_of(tap, inputs, again, years, patients=patients)
    return matrix, tally.report()


def tap_of(inputs: RunInputs) -> Wiretap:
    """What follows a run."""
    scenario, coalition = inputs.scenario, inputs.coalition
    return Wiretap(scenario.seed, coalition.chain_id, coalition.keys, _suite(scenario))


def _suite(scenario: Scenario) -> Suite | None:
    """What messages are sealed by."""
    section = scenario.protection
    return Suite(section.transport) if section is not None and scenario.seals_messages else None


def matrix_of(
    tap: Wiretap,
    inputs: RunInputs,
    directory: RunDirectory,
    years: Years = DEFAULT,
    *,
    patients: bool = False,
) -> Matrix:
    """Return what observers open of recorded traffic, and of the files of the run."""
    coalition = inputs.coalition
    nodes = tuple(sorted(coalition.nodes, key=natural))
    replicas = replica_directories(directory.path)
    epochs = tuple({tuple(epochs_of(each)) for each in replicas} - {()})
    everybody = Knowledge(coalition, frozenset(nodes), epochs)
    all_of_them = _knowledge(tap, everybody, tap.session_of)[0]

    def row(name: str, known: Knowledge, read_ppm: int = 0) -> ObserverRow:
        others = {each for each in all_of_them.handed_in if each[1] not in known.own}
        opened = len(known.updates & others)
        return ObserverRow(
            observer=name,
            updates=opened,
            updates_of=len(others),
            sums=len(known.sums),
            models=len(known.models),
            read_ppm=read_ppm,
            reconstruction=reconstruct(known, inputs) if patients else None,
        )

    rows = [
        row(name, *_knowledge(tap, known, session))
        for name, known, session in _observers(
            tap, inputs, epochs, nodes, members_of(replicas[0]), years
        )
    ]
    auditor = Knowledge(coalition, _NOBODY, epochs)
    auditor.read(recorded(directory, nodes[0]))
    rows.append(row("an auditor (ledger and files)", auditor))
    return Matrix(tuple(rows), len(all_of_them.sums), len(all_of_them.models))


_Session = Callable[[str, str], SessionKeys | None]
_NOBODY: Final[frozenset[NodeId]] = frozenset()


def _observers(
    tap: Wiretap,
    inputs: RunInputs,
    epochs: Sequence[Sequence[EpochCandidate]],
    nodes: tuple[NodeId, ...],
    staying: frozenset[NodeId],
    years: Years,
) -> Iterator[tuple[str, Knowledge, _Session]]:
    """Yield who listens: name, what it knows beforehand, and the sessions it can open."""
    coalition, suite = inputs.coalition, _suite(inputs.scenario)

    def members(those: frozenset[NodeId]) -> _Session:
        def session(one: str, other: str) -> SessionKeys | None:
            present = {hospital_of(one), hospital_of(other)} & those
            return tap.session_of(one, other) if present else None

        return session

    def broken(one: str, other: str) -> SessionKeys | None:
        low, high = sorted((one, other))
        return tap.broken_session(tap.exchanges[low, high])

    yield "network eavesdropper", Knowledge(coalition, _NOBODY, epochs), members(_NOBODY)
    for year, fallen in steps(
        years, suite, encrypts=bool(coalition.sum_keys), makes_keys=bool(epochs)
    ):
        names = " and ".join(NAMES[each] for each in Algorithm if each in fallen)
        verb = "is" if len(fallen) == 1 else "are"
        known = Knowledge(
            coalition,
            _NOBODY,
            epochs,
            breaks_encryption=Algorithm.BFV in fallen,
            breaks_keys=opens(KEYS_SUITE, fallen),
        )
        session = broken if opens(suite, fallen) else members(_NOBODY)
        yield f"the same in {year}, once {names} {verb} broken", known, session
    for count in range(1, min(len(nodes), TOGETHER_MAX + 1)):
        those = frozenset(nodes[:count])
        name = f"{count} hospitals together" if count > 1 else f"{ONE_HOSPITAL} ({nodes[0]})"
        yield name, Knowledge(coalition, those, epochs), members(those)
    for node in sorted(set(nodes) - staying, key=natural):
        own = frozenset((node,))
        yield f"{node}, which has left", Knowledge(coalition, own, epochs), members(own)
    liars = lying_hospitals(expanded(inputs.scenario).faults)
    if len(liars) > 1:
        names = ", ".join(sorted(liars, key=natural))
        yield f"the liars together ({names})", Knowledge(coalition, liars, epochs), members(liars)


def _knowledge(tap: Wiretap, known: Knowledge, session: _Session) -> tuple[Knowledge, int]:
    """Let an observer read, and say how much of the traffic it does, in millionths.

    Everybody hears everything, hospitals too: what they cannot read is sealed.
    """
    read = 0

    def messages() -> Iterator[Content]:
        nonlocal read
        for frame, content in readable(tap.frames, session):
            read += frame.size
            yield content

    known.read(messages())
    return known, read * 1_000_000 // max(1, sum(frame.size for frame in tap.frames))
