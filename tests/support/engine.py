"""Small full runs in this process, for tests that inspect the trace, blocks and outcome."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tclearn.config.provenance import Provenance
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit import AuditReport, Judgement, audit_run
from tclearn.ledger.format.block import Block, decode_block
from tclearn.ledger.storage.folder_names import replica_name
from tclearn.ledger.storage.segments import StoredRecord, read_records
from tclearn.loading.scenario import parse, resolved_yaml
from tclearn.reports.console.run import exit_status
from tclearn.simulation.coalition.bootstrap import Coalition, bootstrap
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.run import Follower, simulate
from tclearn.simulation.coalition.wire.signer import Signer
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.engine.host import Host
from tclearn.simulation.engine.trace import TraceWriter
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.writing.measuring import summarise_outcome
from tests.support.networks import IDEAL

SMALL = """
scenario: small
seed: 3
rounds: 2
hospitals: 4
model: {kind: logistic}
training: {epochs: 1}
signature: Ed25519
network:
  latency: {distribution: uniform, low: 10 ms, high: 30 ms}
  tcp: false
  uplink: unlimited
  downlink: unlimited
"""
"""Four hospitals, two rounds: about half a second of simulated time."""

MADE_BY = Provenance({"test": "1"}, sha256(b"sources"))
"""A fixed provenance, so that editing the sources changes neither digests nor leaders."""

PROTOCOLS = ("scp", "majority", "pbft")
"""The protocols in which no single hospital decides."""


@dataclass(frozen=True)
class Run:
    """A finished run."""

    folder: Path
    """The run directory."""
    coalition: Coalition
    """The hospitals, with their keys and data."""
    outcome: Outcome
    """The result of the simulation."""

    @cached_property
    def report(self) -> AuditReport:
        """The audit report of the run."""
        return audit_run(self.folder)

    @cached_property
    def trace(self) -> list[dict[str, Any]]:
        """The parsed lines of the run's trace."""
        lines = (self.folder / "trace.jsonl").read_text("utf-8").splitlines()
        return [json.loads(line) for line in lines]

    @property
    def types(self) -> list[str]:
        """The record type of the block at each height."""
        return [row.type.value for row in self.outcome.rounds]

    @property
    def verdicts(self) -> dict[str, str]:
        """The verdict on each invariant."""
        return {name.value: each.status.value for name, each in self.outcome.findings.items()}

    def lines(self, event: str, node: str | None = None) -> list[dict[str, Any]]:
        """The lines of a kind of event, of one instance or of all."""
        return [
            line for line in self.trace if line["event"] == event and node in (None, line["at"])
        ]

    def blocks(self, instance: str) -> Iterator[Block]:
        """The replica of an instance, from the genesis on."""
        for record in read_records(self.folder / "ledger" / replica_name(instance)):
            if isinstance(record, StoredRecord):
                yield decode_block(record.payload)[0]


Change = Callable[[Host, str, Any], Sequence[Any]]
"""Maps a host, a sender and a message to the messages that the host gets instead."""


def run(
    folder: Path,
    text: str = "",
    *,
    change: Change | None = None,
    made_by: Provenance | None = MADE_BY,
    follower: Follower | None = None,
    **changes: Any,
) -> Run:
    """Run the small scenario, on the ideal network unless the keys say otherwise.

    Args:
        folder: The parent of the run directory.
        text: Scenario keys as YAML, which replace those of `SMALL`.
        change: Replaces each message on its arrival.
        made_by: The provenance to record in the genesis; None for the real one.
        follower: Observes the steps, trace lines and messages.
        changes: Scenario keys as Python values.
    """
    yaml = YAML(typ="safe")
    more: Mapping[str, Any] = yaml.load(text) or {}
    keys = {**yaml.load(SMALL), **more, **changes}
    scenario = parse(json.dumps(keys | {"network": IDEAL | keys["network"]}), "small.yaml")
    directory = RunDirectory(folder / "run")
    directory.create(resolved_yaml(scenario), {"status": "running", "replicas": None})
    coalition = bootstrap(scenario, made_by)
    with pytest.MonkeyPatch.context() as patch:
        if change is not None:
            _interpose(patch, change)
        outcome = simulate(scenario, coalition, directory, lambda _: None, lambda: None, follower)
    return Run(directory.path, coalition, outcome)


def status_of(outcome: Outcome) -> int:
    """The exit status that ``tclearn run`` would give for this outcome."""
    facts = summarise_outcome(Summary(status="running"), outcome)
    return exit_status(RunResult(Path(), {}, facts, stopped_by=outcome.stopped_by))


def _interpose(patch: pytest.MonkeyPatch, change: Change) -> None:
    original = Host.receive

    def receive(host: Host, sender: str, message: Any) -> None:
        for each in change(host, sender, message):
            original(host, sender, each)

    patch.setattr(Host, "receive", receive)


def spoken(patch: pytest.MonkeyPatch) -> list[tuple[NodeId, Statement]]:
    """Return a list that collects every statement signed from now on, except lies."""
    statements: list[tuple[NodeId, Statement]] = []
    original = Signer.sign

    def sign(signer: Signer, statement: Statement) -> Any:
        signed = original(signer, statement)
        statements.append((signed.node, statement))
        return signed

    patch.setattr(Signer, "sign", sign)
    return statements


def faults(*each: Mapping[str, Any] | str) -> list[Any]:
    """Faults, each as YAML in one line or as a mapping."""
    yaml = YAML(typ="safe")
    return [yaml.load(fault) if isinstance(fault, str) else dict(fault) for fault in each]


def crash_after(
    patch: pytest.MonkeyPatch, hospital: str, event: str, back_us: int, *, number: int = 0
) -> list[int]:
    """From now on, crash a hospital one microsecond after it does something, outside any scenario.

    A fault of the scenario would do so at a time, and change the genesis, and so the time it takes.

    Args:
        patch: The monkeypatch that installs the hooks, and later removes them.
        hospital: The instance.
        event: The kind of line in the trace.
        back_us: How long it is down.
        number: How many such events pass before the one that triggers the crash.

    Returns:
        The times of the crash, as they happen.
    """
    hosts: dict[str, Host] = {}
    crashed: list[int] = []
    seen = 0
    join, add = Host.join, TraceWriter.add

    def joined(each: Host) -> None:
        hosts[each.instance] = each
        each._driver._may_restart = True  # as a fault of the scenario would have told it
        join(each)

    def added(trace: TraceWriter, time_us: int, what: str, instance: str, words: Any) -> None:
        nonlocal seen
        add(trace, time_us, what, instance, words)
        if (instance, what) != (hospital, event):
            return
        seen += 1
        if seen == number + 1:
            target = hosts[hospital]
            crashed.append(time_us + 1)
            target._context.clock.call(1, lambda *_: target.crash())
            target._context.clock.call(1 + back_us, lambda *_: target.recover())

    patch.setattr(Host, "join", joined)
    patch.setattr(TraceWriter, "add", added)
    return crashed


def crash(hospital: str, at_us: int, recover_us: int | None = None) -> dict[str, Any]:
    """A `crash` fault, with a recovery if `recover_us` is given."""
    recover = "never" if recover_us is None else f"{recover_us} us"
    return {"kind": "crash", "hospital": hospital, "at": f"{at_us} us", "recover": recover}


def check_harmless(found: Run) -> None:
    """Check that every invariant held, and that nobody was accused or has an audit finding."""
    assert set((found.verdicts | {"learning": "held"}).values()) == {"held"}, found.verdicts
    assert not found.outcome.accused
    assert found.report.judgement in (Judgement.VALID, Judgement.INCOMPLETE)
    assert not found.report.findings
