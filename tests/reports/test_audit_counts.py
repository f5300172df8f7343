"""The counts of an audit at levels L4 and L5, in words."""

from dataclasses import asdict, fields

from tclearn.analysis.replay.report import ReplayCounters
from tclearn.reports.audit.report import _describe_recomputed


def test_every_counter_of_a_replay_is_shown():
    counts = {field.name: number for number, field in enumerate(fields(ReplayCounters), 101)}
    said = _describe_recomputed(counts)
    assert [name for name, count in counts.items() if str(count) not in said] == []


def test_the_counts_of_all_replicas_stand_apart_from_the_work_that_was_done_once():
    counters = ReplayCounters(validations=15, trainings=4, verdicts=100, blocks=25)
    once, summed = _describe_recomputed(asdict(counters)).split("; ")
    assert all(word in once for word in ("15 validations", "4 trainings"))
    assert all(word in summed for word in ("all replicas", "100 verdicts", "25 blocks"))
