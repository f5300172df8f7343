"""The stated epsilon never falls when a resumed run is stopped before it has caught up."""

from contextlib import nullcontext

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume, run_with_copy

pytestmark = pytest.mark.slow

PRIVATE = """
scenario: private
hospitals: 4
signature: Ed25519
model: logistic
training: {scheme: fedavg, epochs: 1, baselines: none}
rounds: 8
protocol: pbft
privacy: {epsilon: 3}
ledger: {barrier_every: 4, witnesses: 1}
"""


class Signal:
    """Comes once a height is recorded."""

    def __init__(self, height):
        self._height = height
        self._has_come = False

    def progress(self, row):
        self._has_come |= row.height >= self._height

    def signal(self):
        return 2 if self._has_come else None


def stop_at(height):
    signal = Signal(height)
    return {"progress": signal.progress, "stopping": lambda: nullcontext(signal)}


def test_epsilon_stays_through_early_stops_and_ends_as_planned(tmp_path):
    out = tmp_path / "run"
    first = run(parse(PRIVATE, "private.yaml"), out, **stop_at(7)).facts.privacy.epsilon
    assert resume(out, **stop_at(6)).facts.privacy.epsilon == first
    assert resume(out, **stop_at(5)).facts.privacy.epsilon == first
    last = resume(out).facts
    assert max(first.values()) < min(last.privacy.epsilon.values()) <= 3
    assert last.verdicts["budget"].verdict == "held"
    assert not (out / "barrier").exists()


def test_the_updates_of_a_killed_attempt_count_although_it_stated_nothing(tmp_path):
    scenario = parse(PRIVATE, "private.yaml")
    run_with_copy(scenario, tmp_path / "whole", tmp_path / "killed", 7)
    stopped = run(scenario, tmp_path / "stopped", **stop_at(7))
    assert resume(tmp_path / "killed", **stop_at(5)).facts.privacy == stopped.facts.privacy


def test_a_damaged_book_counts_as_spent_until_the_next_barrier(tmp_path):
    out = tmp_path / "run"
    scenario = parse(PRIVATE, "private.yaml", overrides=["ledger.barrier_every=3"])
    first = run(scenario, out, **stop_at(5)).facts.privacy.epsilon
    flipped, torn, missing, _ = sorted(out.glob("ledger/*/budget"))
    content = bytearray(flipped.read_bytes())
    content[len(content) // 2] ^= 1
    flipped.write_bytes(content)
    torn.write_bytes(torn.read_bytes()[:-5])
    missing.unlink()

    for _ in range(2):  # the second attempt finds repaired books
        facts = resume(out, **stop_at(4)).facts
        *damaged, intact = facts.privacy.epsilon.values()
        assert damaged == pytest.approx([3] * 3, abs=0.05)
        assert intact == first["hospital-4"]
        assert "book of hospital-1, hospital-2, hospital-3 was" in " ".join(facts.warnings)

    for _ in range(2):
        facts = resume(out, **stop_at(7)).facts
        assert max(first.values()) < facts.privacy.epsilon["hospital-1"] < min(damaged)
        assert "budget book" not in " ".join(facts.warnings or ())
