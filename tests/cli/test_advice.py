"""A run or an audit that ends badly says why, and the manual's remedies help."""

import pytest

from tests.support.program import one_object, tclearn, unwrapped

pytestmark = pytest.mark.slow

SMALL = ["signature=Ed25519", "training.baselines=none", "proof=none", "rounds=4"]
CRASHES = (
    "faults=[{kind: crash, hospital: last, at: 0 s}, {kind: crash, hospital: last-1, at: 0 s}]"
)
SIDES = "[[hospital-1, hospital-2], [hospital-3, hospital-4, hospital-5]]"
NO_FAULT = ["faults=[]", "expect.learning=held"]


def run(folder, scenario, settings, *words):
    options = [word for each in settings for word in ("--set", each)]
    return tclearn("run", scenario, *options, *words, cwd=folder)


@pytest.mark.parametrize(
    ("edits", "remedy"),
    [
        (["training.scheme=fedavg", "faults.0.from_round=2"], ["selection={}"]),
        ([CRASHES], ["faults.0.recover=10 s"]),
        ([f"faults=[{{kind: partition, groups: {SIDES}, heal: never}}]"], ["faults.0.heal=10 s"]),
        ([*NO_FAULT, "time_limit=1 s"], ["time_limit=auto"]),
        (
            [
                *NO_FAULT,
                "network={loss: 40 %, tcp: false, retransmit: never}",
                "training.scheme=fedavg",
                "selection={}",
            ],
            ["network.retransmit=200 ms"],
        ),
    ],
)
def test_the_remedy_in_the_manual_removes_the_cause(tmp_path, edits, remedy):
    failed = run(tmp_path, "quickstart", SMALL + edits, "--json")
    assert failed.returncode in (1, 3)
    settings = [each for step in one_object(failed.stdout)["advice"] for each in step["settings"]]
    assert all(setting.startswith("expect.") for setting in settings)
    assert run(tmp_path, "quickstart", SMALL + edits + settings).returncode == 0
    cured = run(tmp_path, "quickstart", SMALL + edits + remedy, "--json")
    assert cured.returncode == 0
    assert "advice" not in one_object(cured.stdout)


def test_an_audit_states_a_finding_once_that_all_replicas_share(tmp_path):
    liar = "faults=[{kind: poison, hospital: 2, attack: sign-flip, factor: 20, accepts: true}]"
    run(tmp_path, "quickstart", [*SMALL, liar])
    said = tclearn("audit", "runs/quickstart", "--level", "L4", cwd=tmp_path).stdout
    (line,) = [each for each in said.splitlines() if "VERDICT_DIFFERS" in each]
    assert "in 5 replicas" in line


def test_an_attack_that_was_edited_away_is_named_with_the_new_expectation(tmp_path):
    settings = ["signature=Ed25519", "training.baselines=none", "protocol.name=scp"]
    said = unwrapped(run(tmp_path, "two-faced-leader", settings).stdout)
    assert "expects termination to be violated, but that did not happen" in said
    assert "try --set expect.termination=held" in said


def test_an_incomplete_audit_lists_its_causes_apart_from_its_usual_limits(tmp_path):
    run(tmp_path, "two-faced-leader", ["signature=Ed25519", "training.baselines=none"])
    done = tclearn("audit", "runs/two-faced-leader", cwd=tmp_path)
    limits, causes = done.stdout.split("incomplete because:")
    assert done.returncode == 3
    assert "no end block after block 4" in causes
    assert "no end block" not in limits
    assert "anchor" not in causes
