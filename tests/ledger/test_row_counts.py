"""An update signed as if from more rows than its author has convicts it, by the genesis alone."""

from dataclasses import replace

import pytest

from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import check_evidence, decode_evidence, encode_evidence
from tclearn.ledger.format.notice import Misconduct
from tests.support.forge import ROW_COUNT, Forge, model_bytes, start
from tests.vectors.make import false_count


def test_a_signature_under_more_rows_than_were_committed_to_convicts_its_author() -> None:
    forge = Forge()
    genesis = forge.genesis()
    evidence = false_count(forge, forge.accepted(start(genesis), model_bytes(1)))
    read = decode_evidence(encode_evidence(evidence))
    found = check_evidence(read, genesis)
    assert (found.misconduct, found.culprits) == (Misconduct.ROWS, (evidence.entry.author,))
    assert "claims 101 rows, but committed to 100" in found.explanation
    changed = {
        "NO_CONTRADICTION": replace(evidence.entry, sample_count=ROW_COUNT),
        "BAD_SIGNATURE": replace(evidence.entry, sample_count=ROW_COUNT + 2),
    }
    for code, entry in changed.items():
        with pytest.raises(Violation, match=code):
            check_evidence(replace(evidence, entry=entry), genesis)
