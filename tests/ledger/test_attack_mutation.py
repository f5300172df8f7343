"""Mutants of the verifier: with any one of its checks taken out, some attack is judged differently.

The cases are the committed corpus and every attack of the tables in `tests.corpus`. The normal
suite takes a dozen mutants, spread over all; a campaign takes more, and those in `EQUIVALENT` have
to survive. Those in `tests.mutants.checks` are left to `tests/project/test_defences.py`.
"""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from zlib import crc32

import pytest

from tests.corpus.cases import write_all
from tests.corpus.judge import EXPECT, judged_with_doubts
from tests.corpus.make import CORPUS, HERE, folder
from tests.corpus.mutants import ROOT, mutants
from tests.mutants.checks import CHECKS
from tests.support.campaign import CAMPAIGN, is_sampled, list_batches, stride

pytestmark = pytest.mark.slow

ONE_IN = stride(32, 4)
"""One of so many mutants is taken, by name and release: other edits do not change which."""
PROCESSES = 2
SURVIVED = "-"

EQUIVALENT: Mapping[str, str] = {
    "ledger/audit/consent:_read_commitments: ((entry.author, entry.data) for entry in "
    "body.admitted if entry.data) without entry.data": (
        "consent is checked only on a valid replica with data blocks, where every update has one"
    ),
    "ledger/format/codec:read: raise schema_violation(repr(only), value[key])": (
        "whoever reads a map with a fixed key has looked at it before: the version, or the kind"
    ),
    "ledger/format/codec:read: if type(value) is not list or not required_count <= len(value) "
    "<= len(readers) without type(value) is not list": (
        "what has a length and is no list holds only text (a map, a text) or only integers (bytes);"
        " every row has a field that is neither, whose own check gives the same finding"
    ),
    "ledger/format/codec:read: if type(value) is not list or len(value) != 2"
    " without type(value) is not list": "a pair is a text and a number: as a row",
    "ledger/format/genesis:_read_member: if type(value) is not list or len(value) != 4"
    " without type(value) is not list": "as a row of the codec",
    "ledger/format/scalars:read: if type(value) is not str or value not in choices"
    " without value not in choices": (
        "the map around it misses a key then, with the same finding in other words"
    ),
    "ledger/format/seal:_read_details: if type(kind) is not str or kind not in _NUMBERS"
    " or len(value) != 1 + len(_NUMBERS[kind]) without kind not in _NUMBERS": "as of an enum",
    "ledger/format/genesis:_read_quorum_set: if type(value) is not list or len(value) != 3"
    " without type(value) is not list": "as a row of the codec",
    "ledger/chain:start: if core.type is not RecordType.GENESIS or not isinstance(genesis, Genesis)"
    " without core.type is not RecordType.GENESIS": (
        "decode_block reads a genesis body exactly where the type is genesis: either side is enough"
    ),
    "ledger/chain:start: if core.type is not RecordType.GENESIS or not isinstance(genesis, Genesis)"
    " without not isinstance(genesis, Genesis)": "as the other side",
    "ledger/chain:extend: if core.type is RecordType.GENESIS or isinstance(candidate, Genesis)"
    " without core.type is RecordType.GENESIS": "as in start",
    "ledger/chain:extend: if core.type is RecordType.GENESIS or isinstance(candidate, Genesis)"
    " without isinstance(candidate, Genesis)": "as in start",
    "ledger/audit/replica:_check_seal: self._settle(PENDING_COUNT_MAX)": (
        "bounds the memory; what is pending is settled at the end as well, in the same order"
    ),
    "ledger/seal_verification:_check_justified: [seal.node for seal in block.seal.verdicts if "
    "seal.accept is not rejected and seal.candidate == candidate and (seal.node in "
    "context.members.nodes)] without seal.node in context.members.nodes": (
        "who stands in no quorum set counts in none"
    ),
    "ledger/seal_verification:_check_justified: (node for node in nodes if node is not None"
    " and node in sets) without node is not None": "None has no quorum set; this is for the types",
    "ledger/audit/equivocation:_find_contradictions: {(sealed.node, sealed.statement): "
    "sealed for sealed in sources if sealed.node in suspects and "
    "self._verify(signature_check(Code.BAD_SIGNATURE, sealed, context)) is None} without "
    "sealed.node in suspects": ("spares checking the signatures of those who contradict nothing"),
    "ledger/audit/chains:_histories: yielded.append(history)": "spares judging by a history twice",
    "ledger/audit/equivocation:_drop_seen: (verdict for verdict in block.seal.verdicts if"
    " id(verdict) not in seen) without id(verdict) not in seen": (
        "spares rebuilding a statement: of equal ones only the first is kept anyway"
    ),
    "ledger/audit/equivocation:_drop_seen: (vote for vote in block.seal.votes if id(vote)"
    " not in seen) without id(vote) not in seen": "as of the verdicts",
    "ledger/audit/chains:_histories: [members for members in replica.keys.history if"
    " members.since <= slot] without members.since <= slot": (
        "spares judging twice: check_evidence takes only the members of that slot from a history"
    ),
    "ledger/audit/convictions:collect_convictions: [ruling for ruling in allowed if"
    " isinstance(ruling, Exclusion) and ruling.node not in convicted]"
    " without isinstance(ruling, Exclusion)": (
        "every other ruling is a proven fault, whose hospital is among the convicted"
    ),
    "ledger/candidates:_check_collection: if state.epoch is None"
    " or candidate.epoch != state.epoch.value without state.epoch is None": (
        "before the first epoch keys are due, so check_updates has refused the collection"
    ),
    "ledger/candidates:_check_epoch: if rule is None or not state.needs_keys"
    " without rule is None": "without a rule, keys are never due",
}
"""Checks that no run directory can show to be missing, and why."""


@pytest.fixture(scope="module")
def cases(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Every case with what the whole verifier says of it."""
    directory = tmp_path_factory.mktemp("cases")
    write_all(directory)
    for name in CORPUS:
        shutil.copytree(HERE / folder(name), directory / f"corpus-{name}")
    for case in directory.iterdir():
        (case / EXPECT).write_text(json.dumps(judged_with_doubts(case)))
    return directory


def outcomes(cases: Path, numbers: Sequence[int]) -> Iterator[tuple[int, str]]:
    """For each mutant the first case that was judged differently, or a hyphen."""
    command = [sys.executable, "-m", "tests.corpus.mutants", str(cases)]
    with ExitStack() as stack:
        running = [
            stack.enter_context(
                subprocess.Popen(
                    [*command, *map(str, numbers[part::PROCESSES])],
                    cwd=ROOT,
                    stdout=subprocess.PIPE,
                    text=True,
                )
            )
            for part in range(PROCESSES)
            if numbers[part::PROCESSES]
        ]
        for process in running:
            output, _ = process.communicate()
            assert process.returncode == 0
            for line in output.splitlines():
                number, _, case = line.partition(" ")
                yield int(number), case


@pytest.mark.campaign
@pytest.mark.parametrize("batch", list_batches(6), ids=str)
def test_every_check_that_is_taken_out_is_missed_by_some_case(cases: Path, batch) -> None:
    everything, tested = mutants(), {each.against for each in CHECKS}
    numbers = batch.take(
        number
        for number, mutant in enumerate(everything)
        if mutant.name not in tested
        and (
            CAMPAIGN
            if mutant.name in EQUIVALENT
            else is_sampled(crc32(mutant.name.encode()), ONE_IN)
        )
    )
    found = dict(outcomes(cases, numbers))
    assert sorted(found) == numbers
    survivors = {everything[number].name for number in numbers if found[number] == SURVIVED}
    unguarded = sorted(survivors - EQUIVALENT.keys())
    assert not unguarded, "\n".join(unguarded)
    assert survivors == EQUIVALENT.keys() & {everything[number].name for number in numbers}


def test_every_check_that_is_said_to_be_equivalent_is_there() -> None:
    assert sorted(EQUIVALENT.keys() - {mutant.name for mutant in mutants()}) == []
    assert EQUIVALENT.keys().isdisjoint(check.against for check in CHECKS)


def test_a_verifier_without_any_change_is_noticed_by_no_case(cases: Path) -> None:
    """The harness itself judges as the audit does: a survivor is possible."""
    names = [mutant.name for mutant in mutants()]
    number = next(number for number, name in enumerate(names) if name in EQUIVALENT)
    assert dict(outcomes(cases, [number])) == {number: SURVIVED}
