import pytest

from tests.corpus.attacks import staged
from tests.support.forge import Forge


@pytest.fixture(scope="package")
def _finished_chain():
    forge = Forge()
    return forge, forge.blocks()


@pytest.fixture
def scene(tmp_path, _finished_chain):
    """Of four members, only h1 has a replica: genesis, an accepted and a rejected model, end."""
    return staged(tmp_path / "run", *_finished_chain)


@pytest.fixture
def limit_findings(monkeypatch):
    """Lowers the number of findings that are kept."""

    def limit(count):
        for name in "replica", "permissions", "power_failure", "equivocation", "false_verdicts":
            monkeypatch.setattr(f"tclearn.ledger.audit.{name}.FINDING_COUNT_MAX", count)

    return limit
