"""ZKFL-PQ as published: it stops the paper's attacker and no other."""

from dataclasses import replace

import numpy as np
import pytest

from tclearn.demonstrations.papers.appendix import Measurements
from tclearn.demonstrations.papers.published_crypto import NormProof, encrypted_mean
from tclearn.demonstrations.papers.published_protocol import Cheat, Experiment, run_published
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap


@pytest.fixture(scope="module")
def coalition():
    return bootstrap(load("zkfl-pq-plain"))


@pytest.mark.slow
@pytest.mark.parametrize("cheat", Cheat, ids=lambda cheat: cheat.name)
def test_only_the_attacker_of_the_paper_is_stopped(coalition, cheat) -> None:
    run = run_published(coalition, Experiment(rounds=2, from_round=2), cheat)
    assert (run.poisoned, run.honest, run.detected) == (1, 9, cheat is Cheat.NONE)
    assert run.test_score > 950_000 if cheat is Cheat.NONE else run.test_score < 600_000


def test_the_published_verifier_checks_its_equation() -> None:
    proofs = NormProof(5, np.random.default_rng(1))
    proof = proofs.prove(np.full(256, 0.001))
    assert proofs.verify(proof)
    assert not proofs.verify(replace(proof, response=proof.response + 1))


def test_the_published_encryption_averages_in_steps_of_a_hundredth() -> None:
    random = np.random.default_rng(1)
    updates = random.normal(0, 1, (5, 512))
    assert encrypted_mean(list(updates), random) == pytest.approx(updates.round(2).mean(0))
    assert not encrypted_mean([np.full(512, 0.004)], random).any()


def test_a_measurement_is_made_again_only_if_its_file_is_damaged(tmp_path) -> None:
    saved = Measurements(tmp_path, lambda *_: None)
    assert saved.get("a", int, lambda: 1) == saved.get("a", int, lambda: 2) == 1
    (tmp_path / "appendix" / "a.json").write_bytes(b"\xff{")
    assert saved.get("a", int, lambda: 3) == 3
