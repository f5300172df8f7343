"""The search tries further attacks on a rule of the user's, and so breaks the FoolsGold example."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.studies.threshold.scoring import mean_score, search_seeds
from tclearn.studies.threshold.search import WorstAttackSearch
from tests.support.own_code import EXAMPLES, allowed
from tests.support.thresholds import keep_attacks, only_poison, scorer_for, shorten_search

pytestmark = pytest.mark.slow


@pytest.fixture
def search_example(monkeypatch):
    """Make a scorer and a search for the example, among a few attacks that send no long update."""
    keep_attacks(monkeypatch, "label-flip", "inner-product", "opposite-noise", "zeros")
    only_poison(monkeypatch)
    shorten_search(monkeypatch)

    def search_example(*settings):
        text = (EXAMPLES / "foolsgold.yaml").read_text("utf-8")
        settings = "rounds=3", "faults=[]", "signature=Ed25519", *settings
        scorer = scorer_for(parse(text, "foolsgold.yaml", EXAMPLES, overrides=settings))
        return scorer, WorstAttackSearch(scorer, 1)

    with allowed():
        yield search_example


@pytest.mark.parametrize("choose", [WorstAttackSearch.choose_quickly, WorstAttackSearch.choose])
def test_the_search_finds_that_opposite_noise_breaks_foolsgold(search_example, choose):
    scorer, search = search_example()
    attack = choose(search, 2).attack
    assert {"zeros", "opposite-noise"} <= {plan.name for plan in search.tried}
    assert attack.name == "opposite-noise"

    seeds = search_seeds(1)
    (attacked,) = scorer.attacked([attack], seeds)
    assert mean_score(scorer.honest(seeds)) - mean_score(attacked) > 0.2


def test_a_built_in_rule_meets_neither_zeros_nor_opposite_noise(search_example):
    _, search = search_example("combination.rules=[median]")
    search.choose_quickly(2)
    assert {plan.name for plan in search.tried} == {"label-flip"}
