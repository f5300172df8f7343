"""Messages name a setting as their reader gave it, and stored text does not depend on that."""

import pytest

import tclearn
from tclearn.config.errors import DroppedSettingWarning, ScenarioError
from tclearn.formatting.settings import advising_python
from tclearn.loading.scenario import load
from tclearn.studies.threshold.misfits import Misfits

pytestmark = pytest.mark.slow


def test_an_error_names_the_setting_in_the_words_of_its_caller(tmp_path):
    with pytest.raises(ScenarioError, match=r"^the setting roundz=1: "):
        tclearn.run("quickstart", tmp_path / "run", settings={"roundz": 1})
    with pytest.raises(ScenarioError, match=r"^--set roundz=1: "):
        load("quickstart", ["roundz=1"])


def test_so_does_the_warning_of_a_dropped_fault():
    with advising_python(), pytest.warns(DroppedSettingWarning, match=r"^the setting rounds=1 "):
        load("quickstart", ["rounds=1"])


def test_a_threshold_stores_the_same_note_for_every_caller():
    def note():
        misfits = Misfits()
        with misfits.optional_step("a defence"):
            load("quickstart", ["rounds=0"])
        return misfits.notes

    with advising_python():
        from_python = note()
    assert from_python == note() != ()
