"""A fork is explained by its two quorums, and a failed attempt by what a side lacked."""

import shutil
from dataclasses import replace
from functools import cache

import pytest

import tclearn
from tclearn.analysis.replay.replay_run import replay
from tclearn.formatting.terminal import plain
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.reports.chain.blocks import read_replica
from tclearn.reports.chain.branches import read_tree
from tclearn.reports.chain.fork import chart_fork, describe_quorums, read_fork
from tclearn.reports.charts.chart import OverlapChart, OverlapSide
from tclearn.reports.charts.palette import colour_of
from tclearn.reports.comparison_report import comparison_page
from tclearn.reports.console.run import counterexample, run_output
from tclearn.reports.drawing import svg
from tclearn.reports.run.report import run_page
from tclearn.reports.run.shared_report import shared_page
from tclearn.reports.sequence.picture import value_role
from tests.support.places import ROOT
from tests.support.reporting import HOSTILE

pytestmark = pytest.mark.slow

SEVEN = {
    "scenario": "seven",
    "hospitals": 7,
    "rounds": 1,
    "model": "logistic",
    "signature": "Ed25519",
    "training": {"baselines": "none"},
}


@pytest.fixture(scope="module")
def split_by(tmp_path_factory):
    @cache
    def run(liar_count):
        fault = {"kind": "split", "hospitals": list(range(8 - liar_count, 8))}
        folder = tmp_path_factory.mktemp("split") / f"by-{liar_count}"
        return tclearn.run({**SEVEN, "faults": [fault]}, folder)

    return run


def read_opening(run):
    return " ".join(plain(run_output(run, "").parts).split())


def test_the_summary_opens_with_the_two_quorums(split_by):
    run = split_by(3)
    assert read_opening(run).startswith(
        "The ledger forked. The results are those of the branch of hospital-1. "
        "ledger forked at block 1: on each side, 3 Byzantine hospitals and 2 honest hospitals"
        " make a quorum of 5"
    )
    assert list(counterexample(run.scenario, run.facts))


def test_the_pages_draw_the_voters_of_both_certificates(split_by):
    run = split_by(3)
    for page in run_page(run), shared_page(run.path, "copy", lambda _: None):
        chart = page.fork_chart
        assert list(chart.shared) == page.picture.double_signers
        assert chart.shared == ("hospital-5", "hospital-6", "hospital-7")
        assert [side.own for side in chart.sides] == [
            ("hospital-1", "hospital-2"),
            ("hospital-3", "hospital-4"),
        ]
        assert "honest" not in chart.about  # no ledger proves that


def test_certificates_alone_make_nobody_a_liar(split_by):
    assert "Byzantine" not in describe_quorums(read_fork(split_by(3).path), set())


def test_quorums_of_different_make_are_added_up_separately(split_by):
    words = describe_quorums(read_fork(split_by(3).path), {"hospital-1"})
    assert words.count("a quorum of 5") == 2


def test_twins_that_differ_only_from_each_other_are_no_fork(split_by, tmp_path):
    ignored = shutil.ignore_patterns("hospital-[1-4]")
    shutil.copytree(split_by(3).path, tmp_path / "twins", ignore=ignored)
    assert read_fork(tmp_path / "twins") is None


def test_only_blocks_that_passed_the_audit_are_drawn(split_by):
    run = split_by(3).path
    audit = audit_run(run)
    replicas = tuple(replace(replica, height=0) for replica in audit.replicas)
    assert read_fork(run, replace(audit, replicas=replicas)) is None


def test_disjoint_quorums_have_an_empty_middle():
    run = ROOT / "tests" / "corpus" / "replicas_of_islands_fail"
    chart = chart_fork(read_fork(run, audit_run(run)), set())
    assert chart.shared == ()
    assert "share no hospital" in chart.about


@pytest.mark.parametrize("liar_count", [1, 2])
def test_a_failed_attempt_says_whom_a_side_lacked(split_by, liar_count):
    run = split_by(liar_count)
    assert read_opening(run).startswith("ledger no fork")
    assert "cut off" in read_opening(run)
    assert read_fork(run.path) is None


def test_a_poisoner_during_a_split_is_not_called_honest(tmp_path):
    poison = {"kind": "poison", "hospital": 1, "attack": "sign-flip"}
    faults = [{"kind": "split", "hospitals": [5, 6, 7]}, poison]
    opening = read_opening(tclearn.run({**SEVEN, "faults": faults}, tmp_path / "run"))
    assert "1 other hospital" in opening


def test_a_comparison_names_the_forked_run_first(split_by):
    comparison = tclearn.compare(split_by(2), split_by(3))
    for text in repr(comparison), comparison_page(comparison).story:
        assert text.startswith("In by-3, the ledger forked,")
    assert "forked" not in repr(tclearn.compare(split_by(1), split_by(2)))


def test_the_picture_escapes_names_and_counts_those_that_do_not_fit():
    side = OverlapSide("side", (HOSTILE,) * 30)
    drawing = svg(OverlapChart("key", "title", "", (side, side), ()), 336)
    assert HOSTILE not in drawing
    assert drawing.count("19 more</text>") == 2


def test_the_empty_block_is_drawn_second_and_in_the_colour_of_value_b(split_by):
    fork = read_fork(split_by(3).path)
    chart = chart_fork(fork, set())
    assert chart_fork(replace(fork, blocks=fork.blocks[::-1]), set()) == chart
    assert colour_of(value_role("B")) in svg(chart, 336)


@pytest.mark.parametrize("pattern", ["From {}", "{} by mail"])
def test_renamed_folders_show_the_same_fork(split_by, tmp_path, pattern):
    def read(run):
        audit = audit_run(run)
        tree = read_tree(run, read_replica(choose_reference(run)), audit)
        branches = [(branch.replica, branch.holders) for branch in tree.branches]
        return branches, read_fork(run).quorums, read_fork(run, audit).quorums

    renamed = shutil.copytree(split_by(3).path, tmp_path / "renamed")
    for folder in list((renamed / "ledger").iterdir()):
        folder.rename(folder.with_name(pattern.format(folder.name)))
    assert read(renamed) == read(split_by(3).path)


def test_a_replay_finds_no_difference_in_a_twin_that_lost_its_name(split_by, tmp_path):
    run = shutil.copytree(split_by(3).path, tmp_path / "renamed")
    (run / "ledger/hospital-7.twin").rename(run / "ledger/second")
    result = replay(run, lambda *_: None)
    assert not result.differences
    assert any("hospital-7.twin" in gap for gap in result.unchecked)
