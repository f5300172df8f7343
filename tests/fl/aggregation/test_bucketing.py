"""The rule `bucketing`, and what the rules after it still tolerate."""

from collections import Counter
from itertools import product
from pathlib import Path

import pytest
import torch

from tclearn.config.errors import ScenarioError
from tclearn.fl.aggregation.chain import RuleInputs, run_chain
from tclearn.fl.aggregation.rules import bucketing
from tclearn.fl.aggregation.tolerance import list_tolerances
from tclearn.loading.scenario import announce_notes, check, parse, parse_document
from tclearn.simulation.coalition.bootstrap import bootstrap

SCENARIO = """
scenario: buckets
hospitals: 9
model: logistic
signature: Ed25519
training: {scheme: fedavg}
combination: {rules: [bucketing, trimmed-mean], declared_faulty: 2}
"""


@pytest.mark.parametrize(("size", "sizes"), [(2, [1, 2, 2, 2]), (3, [1, 3, 3]), (10**30, [7])])
def test_each_update_is_averaged_into_one_bucket(size, sizes):
    means = run_chain(["bucketing"], torch.eye(7), RuleInputs(arguments={"size": size})).update
    members = means > 0
    assert members.sum(0).tolist() == [1] * 7
    assert sorted(members.sum(1).tolist()) == sizes
    assert means.allclose(members / members.sum(1, keepdim=True))


def test_buckets_of_one_keep_the_order_of_their_authors():
    assert bucketing(torch.eye(7), 1, seed=3).equal(torch.eye(7))


def test_each_round_draws_its_own_buckets_and_all_partners_are_equally_likely():
    coalition = bootstrap(parse(SCENARIO, "buckets"))
    partners = Counter()
    for number in range(1, 151):
        facts = coalition.plan.round_facts(coalition.first_model.file, number, retry=False)
        means = run_chain(["bucketing"], torch.eye(4), RuleInputs(facts=facts)).update
        partners[int(means[means[:, 0].argmax(), 1:].argmax())] += 1
    assert [partners[row] for row in range(3)] == pytest.approx([50] * 3, abs=18)


@pytest.mark.parametrize(("count", "size"), list(product((5, 8, 9, 13), (1, 2, 3))))
def test_the_stated_tolerance_is_the_most_attackers_that_no_draw_lets_through(count, size):
    chain, arguments = ["bucketing", "trimmed-mean"], {"size": size}

    def withstands(update_count, attacker_count):
        buckets = bucketing(torch.eye(update_count), size, seed=0)
        updates = torch.zeros(update_count, 1)
        updates[buckets.argmax(1)[:attacker_count]] = 1  # each in a bucket of its own
        return not run_chain(chain, updates, RuleInputs(2, arguments)).update.any()

    _, last = list_tolerances(chain, count, 2, arguments)
    assert withstands(last.updates_min, last.faulty)
    assert not withstands(count, last.faulty + 1)
    assert not (last.faulty and withstands(last.updates_min - 1, last.faulty))


@pytest.mark.parametrize(
    ("setting", "note_count", "shown_min"),
    [("hospitals=10", 0, 9), ("hospitals=8", 1, 5), ("training.fraction=80 %", 1, 5)],
)
def test_too_few_buckets_are_noted_and_no_leader_may_make_them_so(setting, note_count, shown_min):
    document = parse_document(SCENARIO, "buckets", Path(), [setting])
    scenario = check(document)
    assert len(announce_notes(document, scenario, lambda _: None)) == note_count
    assert bootstrap(scenario).genesis.core.body.comparison.authors_min == shown_min


@pytest.mark.parametrize("size", ["1.5", "0", "-2", "true", "two", ".inf", ".nan"])
def test_a_size_that_counts_no_updates_is_refused(size):
    with pytest.raises(ScenarioError, match=r"arguments\.size"):
        parse(SCENARIO, "buckets", overrides=[f"combination.arguments.size={size}"])
