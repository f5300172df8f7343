"""One member rewrites its own folder: no command crashes, blames another, or takes its word."""

import shutil
from dataclasses import replace

import pytest

from tclearn.crypto.digest import sha256
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.format.notice import EvidenceNotice, Misconduct
from tclearn.loading.scenario import load
from tclearn.reports.chain.blocks import find_excluded, read_replica
from tests.corpus.attacks import put_blob
from tests.support.campaign import CAMPAIGN
from tests.support.forge import Forge, model_bytes
from tests.support.interruption import stopped_after
from tests.support.lying_member import WAYS, Rewritten, unsigned
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

SETTINGS = ("rounds=2", "hospitals=4", "faults=[]", "signature=Ed25519")
LIAR, *HONEST = (f"hospital-{number}" for number in range(1, 5))
READERS = (
    "anchor run --out anchor.json",
    "ledger show run 1",
    "ledger export run",
    "ledger prove run 1",
    "ledger policy run",
    "ledger opinions run",
    "ledger recalls run",
    "ledger model-at run 1",
    "ledger diff run run",
    "evidence run/evidence/0.cbor --genesis run/ledger/hospital-2/00000000.seg",
    "principles run",
    *(("replay run", "sees run", "report run", "compare run run") if CAMPAIGN else ()),
)


def an_accusation_after_the_end(case):
    """Its replica is the longest, and a quorum has signed its last sound block."""
    notice = EvidenceNotice(Misconduct.EQUIVOCATION, (case.honest[0],), sha256(b"x"))
    case.write([*case.blocks, unsigned(case, notice)[0][-1]])


def a_larger_coalition(case):
    """More invented members than real ones have folders, and their chain has a model."""
    forge = Forge(count=7, round_count=1)
    blocks = forge.blocks()
    for name in (case.liar, *forge.nodes):
        case.write(blocks, name)
    for number in range(len(blocks)):
        put_blob(case.run, model_bytes(number))


def false_verdicts_of_others(case):
    genesis, first, *rest = case.blocks
    verdicts = tuple(replace(each, accept=False, reason="no") for each in first.seal.verdicts)
    case.write([genesis, replace(first, seal=replace(first.seal, verdicts=verdicts)), *rest])


def a_link_to_another_replica(case):
    shutil.rmtree(case.own)
    case.own.symlink_to(case.honest[0])


def a_copy_of_its_replica(case):
    shutil.copytree(case.own, case.own.with_name("backup"))


LIES = (
    an_accusation_after_the_end,
    a_larger_coalition,
    false_verdicts_of_others,
    a_link_to_another_replica,
    a_copy_of_its_replica,
    *(WAYS if CAMPAIGN else ()),
)


@pytest.fixture(scope="module")
def untouched(tmp_path_factory):
    """A finished run, and the same run interrupted."""
    folder, scenario = tmp_path_factory.mktemp("lying"), load("quickstart", SETTINGS)
    stopped_after(folder / "run", scenario, events=10**9)
    assert stopped_after(folder / "cut", scenario, events=300).status == "interrupted"
    return folder


def rewritten(source, folder, lie):
    run = shutil.copytree(source, folder / "run")
    lie(Rewritten(run, LIAR, HONEST))
    return run


@pytest.mark.campaign
@pytest.mark.parametrize("lie", LIES)
def test_no_command_believes_a_rewritten_replica(untouched, tmp_path, lie):
    run = rewritten(untouched / "run", tmp_path, lie)
    audited = tclearn("audit", run, "--level", "L5", "--json")
    assert audited.returncode in ((0,) if lie is a_copy_of_its_replica else (1, 3))
    assert one_object(audited.stdout)["culprits"] == []
    assert find_excluded(read_replica(choose_reference(run))) == ({}, {})
    for line in READERS:  # a crash is raised here
        assert tclearn(*line.split(), cwd=tmp_path).returncode <= 3, line
    log, true_log = (tclearn("ledger", "log", "run", cwd=each) for each in (tmp_path, untouched))
    exported = tclearn("export-model", "run", cwd=tmp_path)
    if "coalition" in lie.__name__:
        assert "a different genesis" in log.stderr
        assert exported.returncode == 2
        assert "different genesis blocks" in exported.stderr
    else:
        assert exported.returncode == 0, exported.stderr
        assert len(log.stdout.splitlines()) == len(true_log.stdout.splitlines())


@pytest.mark.campaign
@pytest.mark.parametrize("lie", LIES)
def test_resuming_beside_a_rewritten_replica_loses_nothing(untouched, tmp_path, lie):
    run = rewritten(untouched / "cut", tmp_path, lie)
    segments = set(run.rglob("*.seg"))
    resumed = tclearn("run", run, "--resume", "--quiet", cwd=tmp_path)
    assert resumed.returncode in (0, 1, 2), resumed.stderr
    assert segments <= set(run.rglob("*.seg"))
    report = one_object(tclearn("audit", run, "--json").stdout)
    assert report["culprits"] == []
    assert "INVALID" not in {
        each["verdict"] for each in report["replicas"] if each["node"] in HONEST
    }
