"""A run or an audit that ends badly says why, and the settings that it proposes help."""

import pytest

from tclearn.loading.scenario import load
from tests.support.interruption import stop_at_barrier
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
    ("edits", "cause"),
    [
        (["training.scheme=fedavg", "faults.0.from_round=2"], "contains the update of hospital-5"),
        ([CRASHES], "a quorum is lost without hospital-4, hospital-5;"),
        ([f"faults=[{{kind: partition, groups: {SIDES}, heal: never}}]"], "never heals"),
        ([*NO_FAULT, "time_limit=1 s"], "time ran out"),
        ([*NO_FAULT, "protocol.proposal_timeout=50 ms", "time_limit=4 s"], "proposal was late"),
        (
            [
                *NO_FAULT,
                "model.hidden=[512]",
                "network.bandwidth=50 kbit/s",
                "protocol.proposal_timeout=4 s",
            ],
            "proposal was late",
        ),
    ],
)
def test_the_first_advice_names_the_cause_and_removes_it(tmp_path, edits, cause):
    failed = run(tmp_path, "quickstart", SMALL + edits, "--json")
    first = one_object(failed.stdout)["advice"][0]
    assert failed.returncode in (1, 3)
    assert cause in first["why"]
    cured = run(tmp_path, "quickstart", SMALL + edits + first["settings"], "--json")
    assert cured.returncode == 0
    assert "advice" not in one_object(cured.stdout)


SPLIT = "faults=[{kind: split, hospitals: [3]}]"
POISONED = [
    "training.scheme=fedavg",
    "training.epochs=2",
    "faults=[{kind: poison, hospital: 3, attack: sign-flip, factor: 50}]",
]
SAMPLED = [*POISONED, "training.fraction=90 %"]
MASKED = [
    *POISONED,
    "proof={norm_bound: 30}",
    "protection.aggregation=masking",
    "model=logistic",
    "rounds=2",
]


@pytest.mark.parametrize(
    ("scenario", "edits", "setting", "invariant"),
    [
        ("two-faced-leader", ["expect.termination=held"], "protocol.name=scp", "termination"),
        ("quickstart", [SPLIT, "protocol.rule=majority"], "protocol.rule=two-thirds", "agreement"),
        (
            "quickstart",
            [
                *NO_FAULT,
                "network.loss=40 %",
                "training.scheme=fedavg",
                "selection={}",
                "network.retransmit=never",
            ],
            "network.retransmit=200 ms",
            "learning",
        ),
        ("quickstart", SAMPLED, "admission={}", "learning"),
        (
            "quickstart",
            [*SAMPLED, "data={source: table.csv, targets: [y]}", "task=regression", "rounds=2"],
            "combination={}",
            "learning",
        ),
        ("quickstart", MASKED, "proof.guide=root", "learning"),
        (
            "quickstart",
            [*MASKED, "proof.adaptive.floor=10"],
            "protection.search={}",
            None,
        ),
    ],
)
def test_an_advised_setting_restores_an_invariant_or_saves_rounds(
    tmp_path, scenario, edits, setting, invariant
):
    rows = (f"{n % 17},{n % 23},{n % 17 + n % 23 + n % 5 / 3}" for n in range(400))
    (tmp_path / "table.csv").write_text("\n".join(["a,b,y", *rows]), "utf-8")
    failed = one_object(run(tmp_path, scenario, SMALL + edits, "--json").stdout)
    assert [setting] in [each["settings"] for each in failed["advice"]]
    cured = one_object(run(tmp_path, scenario, [*SMALL, *edits, setting], "--json").stdout)
    if invariant is None:
        assert cured["accepted"] > failed["accepted"]
    else:
        assert failed["verdicts"][invariant]["verdict"] != "held"
        assert cured["verdicts"][invariant]["verdict"] == "held"


def test_advice_after_resuming_names_the_file_that_its_settings_fit(tmp_path):
    crashes = "faults=[{kind: crash, hospital: [4, 5], at: 1 s}]"
    scenario = load("quickstart", [*SMALL, crashes, "ledger.barrier_every=1"])
    stop_at_barrier(scenario, tmp_path / "cut")
    resumed = tclearn("run", tmp_path / "cut", "--resume", "--json", cwd=tmp_path)
    cause, numbering, _expectation = one_object(resumed.stdout)["advice"]
    stored = tmp_path / "cut" / "scenario.yaml"
    assert str(stored) in numbering["why"]
    assert run(tmp_path, stored, cause["settings"]).returncode == 0


def test_an_audit_states_a_finding_once_that_all_replicas_share(tmp_path):
    liar = "faults=[{kind: poison, hospital: 2, attack: sign-flip, factor: 20, accepts: true}]"
    run(tmp_path, "quickstart", [*SMALL, liar])
    said = tclearn("audit", "runs/quickstart", "--level", "L4", cwd=tmp_path).stdout
    (line,) = [each for each in said.splitlines() if "VERDICT_DIFFERS" in each]
    assert "in 5 replicas" in line


def test_a_veto_is_blamed_on_the_faults_and_not_on_protocol_or_tolerance(tmp_path):
    veto = ["protocol=majority", "faults=[{kind: bias, hospital: [4, 5], verdict: reject}]"]
    advice = one_object(run(tmp_path, "quickstart", SMALL + veto, "--json").stdout)["advice"]
    cause, _expectation = advice
    assert cause["why"].startswith("the faults of hospital-4, hospital-5")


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


UNDECLARED = [
    *SMALL,
    "hospitals=7",
    "model=logistic",
    "training.scheme=fedavg",
    "expect.learning=held",
    "faults=[{kind: poison, hospital: [5, 6], attack: sign-flip, factor: 50}]",
    "combination.rules=[multi-krum]",
]


@pytest.mark.parametrize("vote", [[], ["validation=none"]], ids=["rejected", "accepted"])
def test_undeclared_poisoners_are_the_first_advice(tmp_path, vote):
    failed = run(tmp_path, "quickstart", UNDECLARED + vote, "--json")
    settings = one_object(failed.stdout)["advice"][0]["settings"]
    assert settings == ["combination.declared_faulty=2"]
    assert run(tmp_path, "quickstart", UNDECLARED + vote + settings).returncode == 0


def test_no_declared_faulty_is_advised_that_the_rule_would_refuse(tmp_path):
    edits = [*UNDECLARED, "combination.rules=[bulyan]", "validation=none"]
    edits += ["faults=[{kind: poison, hospital: [5, 6], attack: a-little}]"]
    failed = run(tmp_path, "quickstart", edits, "--json")
    first = one_object(failed.stdout)["advice"][0]
    assert "cannot tolerate" in first["why"]
    assert first["settings"] == []
