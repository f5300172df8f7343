"""The typed results of a study are the same as ``results.json``, in every release."""

import json
import tarfile

import pytest

from tclearn.studies.results_schema import parse_study_facts
from tclearn.studies.storage.store import RESULTS_FILE, as_json
from tests.support.places import ROOT

ARCHIVES = sorted((ROOT / "tests/releases").glob("*/files.tar.xz"))


@pytest.mark.slow
@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.parent.name)
def test_stored_results_are_written_back_byte_for_byte(archive):
    with tarfile.open(archive) as files:
        stored = [
            files.extractfile(each).read() for each in files if each.name.endswith(RESULTS_FILE)
        ]
    assert stored
    for text in stored:
        results = json.loads(text)
        facts = parse_study_facts(results, archive)
        assert as_json(facts.to_json()) == text
        assert facts.cells[0].measures == results["cells"][0]["measures"]
        assert [each.probes for each in facts.thresholds] == [
            each["probes"] for each in results["thresholds"]
        ]
