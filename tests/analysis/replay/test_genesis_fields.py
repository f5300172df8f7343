"""Each field of a genesis is changed in turn, and signed anew by an edited copy of tclearn."""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from fnmatch import fnmatchcase

import pytest

import tclearn
from tclearn.config.provenance import provenance
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import sha256
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import decode_block, encode_block
from tclearn.ledger.format.genesis import Genesis, Member
from tclearn.ledger.format.launch import Launch
from tclearn.ledger.format.record import frame
from tclearn.loading.scenario import parse, resolved_yaml
from tclearn.simulation.coalition.bootstrap import _launch, bootstrap
from tclearn.simulation.coalition.keys import voting_key, witness_key
from tclearn.simulation.runs.reading import genesis_check

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
KINDS = {
    "in turn": ["training.scheme=sequential", "ledger.witnesses=2", "review={reviewers: 2}"],
    "selection": ["selection={}", "data.arrivals={rounds_per_year: 1}"],
    "guide": ["proof={guide: root}", "data.root_fraction=5 %"],
    "voters": ["protocol.voters=4"],  # all have a seat, so that only L4 can tell another seed
    "masks": [
        "proof={norm_bound: 1.0, adaptive: {floor: 0.1}}",
        "protection={aggregation: masking}",
    ],
}
OF_THE_WRITER = {"format", "environment", "unreleased", "edition"}
"""These cannot change within one format."""
INSTEAD_OF_NONE = {"frozen": sha256(b""), "witness_count_max": 1, "leave_out": 1}


def list_changes(value, path=""):
    """Yield the path of each field below a value, and the value with that field changed."""
    if isinstance(value, QuorumSet):
        yield path, replace(value, threshold=value.threshold + 1)
    elif isinstance(value, Member):
        return  # another key needs another proof of possession, and has its own test
    elif is_dataclass(value):
        for field in fields(value):
            if field.init and field.name not in OF_THE_WRITER | {"node"}:
                inner = f"{path}.{field.name}".lstrip(".")
                part = getattr(value, field.name)
                if part is not None and "None" in str(field.type).replace("Optional", "None"):
                    yield inner, replace(value, **{field.name: None})
                for place, changed in list_changes(part, inner):
                    yield place, replace(value, **{field.name: changed})
    elif isinstance(value, Mapping):
        for key in list(value)[:1]:
            for place, changed in list_changes(value[key], f"{path}.{key}"):
                yield place, {**value, key: changed}
    elif isinstance(value, tuple):
        inner = f"{path}.{value[0].node}" if hasattr(value[0], "node") else path
        for place, changed in list_changes(value[0], inner):
            yield place, (changed, *value[1:])
    elif (changed := change_scalar(value, path.rpartition(".")[2])) is not None:
        yield path, changed


def change_scalar(value, name):
    match value:
        case bool():
            return not value
        case int():
            return value - 1 if value > 1 else value + 1
        case bytes():
            return sha256(value)
        case str():
            return "majority"
    return INSTEAD_OF_NONE.get(name)


def found(kind):
    scenario = parse(SMALL, "small", overrides=KINDS[kind])
    return scenario, bootstrap(scenario)


def write_inputs(run, scenario, coalition):
    """Write all of a new run but its genesis."""
    (run / "ledger" / "hospital-1").mkdir(parents=True)
    (run / "scenario.yaml").write_text(resolved_yaml(scenario), "utf-8")
    name = coalition.genesis_content.model.file.hex()
    (run / "blobs" / "sha256" / name[:2]).mkdir(parents=True)
    (run / "blobs" / "sha256" / name[:2] / name).write_bytes(coalition.first_model.file)


def audit_signed(run, scenario, coalition, genesis, barrier_every=None):
    """Audit a run that has just been founded; None if its genesis cannot even be read."""
    edited = replace(provenance(), sources=sha256(b"edited"))
    launch = Launch(sha256(b"nonce"), edited.sources, edited.environment, barrier_every)
    block = _launch(genesis, launch, coalition.keys, coalition.witness_keys)
    try:
        decode_block(encode_block(block))
    except Violation:
        return None
    if not run.exists():
        write_inputs(run, scenario, coalition)
    (run / "ledger" / "hospital-1" / "00000000.seg").write_bytes(frame(encode_block(block)))
    return tclearn.audit(run, level="L4")


def find_exception(path):
    listed = genesis_check.EXCEPTIONS.items()
    return next((why for each, why in listed if fnmatchcase(f"{path}.", f"{each}.*")), None)


@pytest.mark.parametrize("kind", KINDS)
def test_every_change_is_a_finding_or_a_listed_exception(tmp_path, kind):
    scenario, coalition = found(kind)
    honest = audit_signed(tmp_path / "run", scenario, coalition, coalition.genesis_content)
    assert not honest.findings
    contradicted = []
    for path, genesis in list_changes(coalition.genesis_content):
        report = audit_signed(tmp_path / "run", scenario, coalition, genesis)
        if report is None:
            continue
        if any(each.code == "RULES_DIFFER" and path in each.found for each in report.findings):
            contradicted.append(path)
        elif path == "step_limit" or find_exception(path) == genesis_check._FROM_TRIAL:
            assert any("step limit" in each for each in report.limits)
            repeated = tclearn.audit(tmp_path / "run", level="L5", workers=1)
            assert "step limit" in str((repeated.findings, repeated.gaps)), path
        elif not report.findings:
            assert find_exception(path), path
            assert set(report.gaps) > set(honest.gaps), path
    # With voters, other quorum sets already break a rule of the chain.
    trust = "voters.seed" if kind == "voters" else "quorum_sets.hospital-1"
    assert {"run", "protocol", "round_count", trust} < set(contradicted)


def test_those_changes_reach_every_field():
    paths = [path for kind in KINDS for path, _ in list_changes(found(kind)[1].genesis_content)]
    reached = {path.partition(".")[0] for path in paths} | {"members"}
    assert reached == {each.name for each in fields(Genesis) if each.init} - OF_THE_WRITER


def test_other_keys_and_other_barriers_are_findings(tmp_path):
    scenario, coalition = found("in turn")
    first, *others = coalition.genesis_content.members
    voting, witness = voting_key(scenario, 99, first.node), witness_key(99, first.node)
    member = Member(first.node, voting.public_key, witness.public_key)
    genesis = replace(coalition.genesis_content, members=(member, *others))
    coalition = replace(
        coalition,
        keys={**coalition.keys, first.node: voting},
        witness_keys={**coalition.witness_keys, first.node: witness},
    )
    (finding,) = audit_signed(tmp_path / "run", scenario, coalition, genesis, 5).findings
    for field in ("hospital-1.voting_key", "hospital-1.witness_key", "barrier_every 5"):
        assert field in finding.found


def test_a_row_count_is_no_finding_if_the_data_differ_too(tmp_path):
    scenario, coalition = found("in turn")
    first, *others = coalition.genesis_content.data.hospitals
    other = replace(first, train=sha256(b""), row_count=1)
    data = replace(coalition.genesis_content.data, hospitals=(other, *others))
    genesis = replace(coalition.genesis_content, data=data)
    report = audit_signed(tmp_path / "run", scenario, coalition, genesis)
    assert not report.findings
    assert any("row_count 1" in each for each in report.incomplete_because)
