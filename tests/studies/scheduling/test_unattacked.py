"""No threshold is measured without an attack."""

import pytest

from tclearn.studies.errors import StudyError
from tclearn.studies.running import run_study
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

EXPLORED = """
study: x
scenario: {rounds: 1, protocol: pbft}
sweep: {hospitals: [7, 11]}
faulty: {count: [5]}
question: {kind: threshold, of: agreement, adversaries: [exploration], budget: 1}
"""


def test_a_coalition_that_no_adversary_can_attack_is_refused(tmp_path):
    plan = planned(EXPLORED)
    with pytest.raises(StudyError, match=r"question.adversaries: .* at most 10 .* found 11"):
        run_study(plan, tmp_path / "x", engine=Here())
    assert not (tmp_path / "x").exists()


def test_the_advised_adversary_forks_it(tmp_path):
    plan = planned(EXPLORED, "question.adversaries=[exploration, split]")
    assert run_study(plan, tmp_path / "x", engine=Here()).facts.thresholds[1].broken == 5
