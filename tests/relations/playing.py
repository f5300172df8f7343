"""Plays the scenarios that relations compare, each only once."""

import json
from contextlib import ExitStack
from dataclasses import asdict, dataclass, replace
from functools import cached_property
from itertools import count
from pathlib import Path
from unittest.mock import patch

from tclearn.config.faults import hospital_of
from tclearn.crypto.digest import sha256
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.state.cosigner import Cosigner
from tclearn.simulation.coalition.wire.signer import Signer
from tclearn.simulation.engine.synchroniser import Synchroniser
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.writing import measuring, running
from tclearn.studies.execution.outcomes import measure_run
from tclearn.studies.execution.replication import run_replication
from tests.support.fl_only import hashing_named_models

from .cases import Case, load_keys

_numbers = count()


@dataclass(frozen=True)
class Stored:
    """A run on the disk, and what its process knew."""

    run: RunResult
    outcome: Outcome
    measures: dict
    signed_count: int
    """The calls that really returned a signature."""


class Played:
    """A case, with its run and the runs of its variants."""

    def __init__(self, case: Case, folder: Path):
        self.case = case
        self.keys = case.keys()
        self.scenario = load_keys(self.keys, folder)
        self._folder = folder
        self._variants = {}

    @property
    def faults(self):
        return self.scenario.faults

    @property
    def has_requests(self):
        return bool(self.keys.keys() & {"notices", "review", "recall"})

    @property
    def outcome(self):
        return self.stored.outcome

    @property
    def measures(self):
        return self.stored.measures

    @cached_property
    def stored(self):
        signatures = []

        def counting(sign):
            return lambda *values, **keys: (
                signatures.append(sign(*values, **keys)) or signatures[-1]
            )

        signing = [(Signer, name) for name in vars(Signer) if name.split("_")[0] == "sign"]
        with ExitStack() as stack:
            for owner, name in (*signing, (Cosigner, "_cosign")):
                stack.enter_context(patch.object(owner, name, counting(getattr(owner, name))))
            spy = patch.object(measuring, "write_results", wraps=measuring.write_results)
            writing = stack.enter_context(spy)
            run = running.run(self.scenario, self._name_folder())
        _, scenario, coalition, _, outcome, *_ = writing.call_args.args
        measures = _list_measures(outcome, measure_run(scenario, outcome, coalition, "full"))
        return Stored(run, outcome, measures, sum(each is not None for each in signatures))

    @cached_property
    def events(self):
        return [*self.stored.run.events()]

    def lines(self, event, instance=None):
        """The lines of the trace for a kind of event, of one instance or of all."""
        return [e for e in self.events if e["event"] == event and instance in (None, e["at"])]

    def measure(self, keys, fidelity="full"):
        """The measures of another scenario, or at another fidelity."""
        return self.play(keys, fidelity)[1]

    def play(self, keys, fidelity="full", unhelpful=()):
        """The outcome and measures of another scenario; `unhelpful` ignore overdue requests."""
        name = json.dumps(keys), fidelity, unhelpful
        if name not in self._variants:
            with hashing_named_models(sha256) as digests, _ignoring_overdue_requests(unhelpful):
                _, outcome, row = run_replication(load_keys(keys, self._folder), fidelity)
            rounds = tuple(
                replace(each, model_file=digests.get(each.model_file, each.model_file))
                for each in outcome.rounds
            )
            self._variants[name] = outcome, _list_measures(replace(outcome, rounds=rounds), row)
        return self._variants[name]

    def load(self, keys):
        return load_keys(keys, self._folder)

    def _name_folder(self):
        return self._folder / f"run-{next(_numbers)}"


class PlayedInMemory(Played):
    """A case for the relations that read no file of its run."""

    @cached_property
    def _replication(self):
        return run_replication(self.scenario, "full")

    @property
    def outcome(self):
        return self._replication.outcome

    @cached_property
    def measures(self):
        _, outcome, row = self._replication
        return _list_measures(outcome, row)


def _ignoring_overdue_requests(hospitals):
    """Makes these hospitals ignore requests about overdue slots, as attackers do."""
    serve = Synchroniser.serve

    def serve_unless_overdue(self, asker, request, own_slot, **options):
        if not (request.is_overdue and hospital_of(self._instance) in hospitals):
            serve(self, asker, request, own_slot, **options)

    return patch.object(Synchroniser, "serve", serve_unless_overdue)


def _list_measures(outcome, row):
    """Every measure of a study's row, with the invariants, accounts and models behind it."""
    rounds = [each for each in outcome.rounds if each.ends_round]
    tree = {
        **row,
        **{name.value: finding.status.value for name, finding in outcome.findings.items()},
        "models": [
            (each.type.value, len(each.authors), each.global_score, each.model_file)
            for each in rounds
        ],
        "convictions": sum(each.type.value == "evidence" for each in outcome.rounds),
        "account": {name: asdict(each) for name, each in outcome.accounts.hospitals.items()},
        "acted": [each.acted for each in outcome.accounts.faults],
        "outages": len(outcome.outages),
    }
    return dict(_flatten(tree))


def _flatten(tree, prefix=""):
    for key, value in tree.items():
        if isinstance(value, dict):
            yield from _flatten(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value
