"""The quoted sentences are in stored results, so never edit them. Add a new wording beside them."""

from types import SimpleNamespace

import pytest

from tclearn.analysis.exploration.halting import ONLY_ONCE_SILENT
from tclearn.simulation.coalition import accounts
from tclearn.simulation.coalition.evaluation import HeldOutScores
from tclearn.simulation.coalition.learning.setup import privacy
from tclearn.simulation.runs.stored import sentences

BLOCKADES = {
    "stalled: Byzantine hospitals reject every proposal": True,
    "stalled: the verdicts on every proposal are split": True,
    "stalled: every proposal or its verdicts come too late": True,
    "stalled: no leader proposes the end": False,
    None: False,
}
SLOTS = {
    "3 of 4 rounds lost, up to 3 in a row; the limit of 1 was passed in slot 4": 4,
    "3 of 4 rounds lost, up to 3 in a row; the limit is 1 in a row, and slot 4 broke it": 4,
    "3 of 4 rounds lost, up to 3 in a row; the limit of 1 in a row was exceeded at block 4": 4,
    "in slot 3 hospital-1 decided 80aeafb7 and hospital-2 decided c6cc4d76": 3,
    "at height 12 hospital-1 recorded 80aeafb7 and hospital-3 recorded c6cc4d76 (accepted)": 12,
    "hospital-1 recorded at height 5 an accepted model with the poisoned update of hospital-4": 5,
    "an empty block was decided at height 6, although no honest hospital voted for it": 6,
    "hospital-2 was quarantined at height 7 with no candidate against it": 7,
    "evidence incriminates hospital-2, which followed the protocol": None,
}


def test_a_stored_reason_tells_a_blockade():
    assert {reason: sentences.names_blockade(reason) for reason in BLOCKADES} == BLOCKADES


def test_the_reasons_of_this_version_are_among_the_stored_ones():
    found = [BLOCKADES[reason] for reason in (accounts.BLOCKED, accounts.SPLIT, accounts.LATE)]
    assert found == [True] * 3


@pytest.mark.parametrize("reason", SLOTS)
def test_a_stored_violation_gives_its_slot(reason):
    assert sentences.read_violation_slot(reason) == SLOTS[reason]


def test_failed_baselines_are_found_by_name_whatever_their_cause():
    stored = ["the baseline 'pooled' failed, and is left out: out of memory", "no model passed"]
    written = HeldOutScores.describe_failures(SimpleNamespace(failures={"local": "any cause"}))
    assert sentences.list_failed_baselines([*stored, *written]) == ["pooled", "local"]
    assert sentences.list_failed_baselines(None) == []


def test_only_the_refusal_of_an_own_statement_is_an_echo():
    stored = "hospital-1 is not one of the other nodes"
    assert sentences.is_echo(stored, "hospital-1")
    assert not sentences.is_echo(stored, "hospital-2")


def test_the_note_on_endless_delay_is_found_among_others():
    stored = (
        "the crash of a cuts off b; this protocol promises a decision only once attackers fall "
        "silent; one that goes on may delay it without limit"
    )
    assert sentences.warns_of_endless_delay(stored)
    assert sentences.warns_of_endless_delay(ONLY_ONCE_SILENT)
    assert not sentences.warns_of_endless_delay("the crash of a cuts off b")


def test_the_details_of_lost_rounds_keep_the_words_that_replays_compare():
    assert accounts.WITHHELD == "the update was withheld"
    assert accounts.KEYLESS == "the keys of the epoch are missing"
    assert accounts.WITHDRAWN == "patients have withdrawn their consent"
    assert accounts.AGAINST_GRADIENT == "the update goes against the gradient on G"
    assert privacy.BUDGET_SPENT == "privacy budget spent"
    assert accounts.describe_short_sum(3, 2, 0) == "it needs 3, and 2 took part"
    assert accounts.describe_short_sum(3, 2, 1) == "it needs 3, and 2 took part; 1 withheld"


@pytest.mark.parametrize(("local", "sets"), [([], "G"), ([0], "G and L")])
def test_what_privacy_does_not_cover_keeps_the_words_that_replays_compare(local, sets):
    scenario = SimpleNamespace(
        data=SimpleNamespace(files=["a.csv"]),
        keeps_blocks=True,
        salt=None,
        notices=[privacy.Unlearn.model_construct()],
        faults=[privacy.Poison.model_construct()],
    )
    shares = [SimpleNamespace(local=local)]
    cohort = SimpleNamespace(shares=shares, root_set=[0], expert_sets=[0], test_set=[0])
    assert list(privacy._list_uncovered(scenario, cohort)) == [
        sets,
        "the inferred format of the data",
        "the root set",
        "the experts' patients",
        "row counts and data digests",
        "patient counts in tens",
        "which block an unlearned patient was in",
        "results on T and their baselines",
        "the patients of poisoners",
    ]
