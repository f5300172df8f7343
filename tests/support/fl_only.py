"""Compares a full run with the same learning without consensus."""

from contextlib import contextmanager
from typing import Any

import pytest

from tclearn.config.scenario import Scenario
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.loading.scenario import resolved_yaml
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.fl_only_limits import unsupported_reason
from tclearn.simulation.coalition.learning.plan import TrainingPlan
from tclearn.simulation.coalition.monitor.recorder import Recorder
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun
from tests.support.engine import MADE_BY


@contextmanager
def hashing_named_models(digest_of):
    """Collect the real digests of the models, which a learning-only run names by slot."""
    claim_by_name = TrainingPlan.claim_by_name
    digests = {}

    def hashed(self, file, name):
        digests[name] = digest_of(file)
        return claim_by_name(self, file, name)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(TrainingPlan, "claim_by_name", hashed)
        yield digests


def played(scenario: Scenario, *, whole: bool) -> tuple[list[Any], Outcome]:
    """Return each slot's decision and the outcome, of a full (`whole`) or learning-only run."""
    decided: list[Any] = []
    appended = Recorder.appended

    def noted(self: Recorder, instance: str, block: Block, *rest: Any) -> Any:
        body, core = block.core.body, block.core
        if core.height > len(decided):
            model = body.model.tensors if isinstance(body, ModelCandidate) else type(body).__name__
            decided.append((core.type, core.proposer, digests.get(model, model)))
        return appended(self, instance, block, *rest)

    coalition = bootstrap(scenario, MADE_BY)
    with pytest.MonkeyPatch.context() as patch, hashing_named_models(tensor_digest) as digests:
        patch.setattr(Recorder, "appended", noted)
        if whole:
            return decided, simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)
        return decided, learn(scenario, coalition)


def check_equal(scenario: Scenario) -> None:
    assert unsupported_reason(scenario) is None
    alone, of_alone = played(scenario, whole=False)
    together, of_whole = played(scenario, whole=True)
    assert alone == together, resolved_yaml(scenario)
    verdicts_alone, verdicts_whole = (
        {(row.slot, row.instance): (row.accept, row.reason, row.local_score) for row in each}
        for each in (of_alone.verdicts, of_whole.verdicts)
    )
    assert verdicts_alone == verdicts_whole
    assert of_alone.on_test == of_whole.on_test
    assert of_alone.quarantined_honest == of_whole.quarantined_honest
