"""A vault from the command line: owner, researcher and cloud in three folders."""

import hashlib
import json
import os
import random
import shutil
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.demonstrations.screening.vault import files
from tclearn.demonstrations.screening.vault.errors import VaultError
from tclearn.demonstrations.screening.vault.owner import VaultOwner
from tclearn.demonstrations.screening.vault.scoring import PARAMETERS, plaintexts
from tclearn.demonstrations.screening.vault.store import Vault
from tclearn.simulation.screening.knowledge import find_exposed
from tests.support.program import tclearn as program
from tests.support.systems import split_command

pytestmark = pytest.mark.slow

VISITS = pd.DataFrame(
    {
        "Age": [71, 72, 104],
        "platelets": [263358.5, None, 610000],
        "dose": [0.0021, 0.0035, None],
        "sex": ["F", "F", "M"],
    }
)
ADD = "--key anna/key --category sex=F,M"


def vault(folder, line):
    done = program("vault", *split_command(line), "--json", cwd=folder)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """Visits are stored a year before the model and its scaling exist."""
    root = tmp_path_factory.mktemp("vault")
    vault(root, "new cloud/anna --key anna/key")
    vault(root, "new cloud/ben --key ben/key")
    VISITS[:2].assign(name="Anna").to_csv(root / "anna/a.csv", index=False, sep=";", decimal=",")
    VISITS[2:].drop(columns="dose").to_csv(root / "anna/b.csv", index=False)
    vault(root, f"add cloud/anna anna/a.csv {ADD} --ignore name")
    for path in contents(root):
        os.utime(path, (0, path.stat().st_mtime - 365 * 86400))
    (root / "cloud/anna/._000001.visit").write_bytes(b"stray")
    assert vault(root, f"add cloud/anna anna/b.csv {ADD}")["visits"] == 3
    draw = np.random.default_rng(1)
    x = draw.normal(size=(400, 3))
    cohort = pd.DataFrame(x * [9, 9e4, 0.001] + [75, 3e5, 0.003], columns=VISITS.columns[:3])
    cohort["sex"] = draw.choice(["F", "M"], 400)
    cohort["ill"] = np.where(x @ [1, -1, 1] + draw.normal(size=400) > 0, "yes", "no")
    cohort.loc[::5, "platelets"] = None
    scenario = {"rounds": 2, "hospitals": 2, "model": {"kind": "logistic"}, "signature": "Ed25519"}
    (root / "lab").mkdir()
    tclearn.run(scenario, root / "lab/run", data=cohort, label="ill", patient="each-row")
    sent = vault(root, "model lab/run --for cloud/anna/public.key --out cloud/model")
    assert "owner" in sent["readable_by"]
    vault(root, "screen cloud/anna cloud/model --out cloud/result")
    return root


@pytest.fixture
def copy(world, tmp_path):
    return Path(shutil.copytree(world, tmp_path / "copy"))


def test_a_key_that_the_cloud_put_in_the_vault_has_another_fingerprint(copy):
    own = vault(copy, "new cloud/eve --key eve/key")
    shutil.copy(copy / "cloud/ben/public.key", copy / "cloud/eve/public.key")
    from_owner = vault(copy, f"model lab/run --for {own['copy_for_researchers']} --out a")
    from_cloud = vault(copy, "model lab/run --for cloud/eve/public.key --out b")
    assert from_owner["fingerprint"] == own["fingerprint"] != from_cloud["fingerprint"]
    assert len(bytes.fromhex(own["fingerprint"])) == 16
    added = vault(copy, "add cloud/ben anna/b.csv --key ben/key --category sex=F,M")
    assert added["fingerprint"] == from_cloud["fingerprint"]


def test_a_later_model_scores_old_visits_as_it_would_in_plaintext(copy):
    model = tclearn.load_run(copy / "lab/run").model()
    outputs = model(model.tensor(VISITS)).detach()
    exact = VaultOwner(copy / "anna/key").log_odds(
        files.read(files.ResultFile, copy / "cloud/result")
    )
    assert exact == pytest.approx((outputs[:, 1] - outputs[:, 0]).tolist(), abs=0.01)
    vault(copy, "screen cloud/anna lab/run --out direct")
    for result in ("cloud/result", "direct"):
        visits = vault(copy, f"open {result} --key anna/key")["visits"]
        percents = [each["percent"] for each in visits]
        assert percents == pytest.approx((100 * outputs.softmax(1)[:, 1]).tolist(), abs=0.75)
        assert all(type(each) is int for each in percents)
        assert [each["absent"] for each in visits] == [[], [], ["dose"]]


def test_visits_are_classified_at_the_cut_off_of_the_run(copy):
    run = tclearn.load_run(copy / "lab/run")
    cut_off = run.facts.performance.cut_off
    opened = vault(copy, "open cloud/result --key anna/key")
    assert opened["cut_off"] == pytest.approx(cut_off, abs=1e-6)
    assert abs(cut_off - 0.5) > 0.001

    result = files.read(files.ResultFile, copy / "cloud/result")
    owner = VaultOwner(copy / "anna/key")
    scores = owner.log_odds(result)
    expected = [1 / (1 + np.exp(-score)) > cut_off for score in scores]
    assert [visit["above_cut_off"] for visit in opened["visits"]] == expected
    for threshold, is_above in (min(scores) - 1, True), (max(scores) + 1, False):
        moved = replace(result, cut_off_ppm=round(threshold * 1e6))
        assert owner.classify(moved) == [is_above] * 3


def test_a_visit_with_a_number_that_the_model_would_clip_has_no_score(copy):
    VISITS[:1].assign(Age=999).to_csv(copy / "anna/c.csv", index=False)
    vault(copy, f"add cloud/anna anna/c.csv {ADD}")
    vault(copy, "screen cloud/anna cloud/model --out anna/result")
    opened = vault(copy, "open anna/result --key anna/key")
    assert [visit["percent"] is None for visit in opened["visits"]] == [False] * 3 + [True]
    assert "Age" in opened["remarks"][0]


def test_shortened_cells_are_reported_as_altered(copy):
    path = copy / "cloud/anna/000001.visit"
    visit = files.read(files.VisitFile, path)
    path.write_bytes(files.to_bytes(replace(visit, cells=visit.cells[:30])))
    with pytest.raises(VaultError, match="altered"):
        VaultOwner(copy / "anna/key").records(Vault(path.parent))


def test_neither_researcher_nor_cloud_holds_record_score_or_key(world):
    secret = files.read(files.SecretKeyFile, world / "anna/key").secret
    held = [*contents(world / "cloud").values(), *contents(world / "lab").values()]
    assert not any(secret in each or b"263358.5" in each for each in held)
    result = files.read(files.ResultFile, world / "cloud/result")
    public = files.read(files.PublicKeyFile, world / "cloud/anna/public.key")
    held += [result.scores, public.encryption, public.relinearisation]
    held += dict(files.read(files.VisitFile, world / "cloud/anna/000001.visit").terms).values()
    truths = {
        "record": np.array(plaintexts(263358.5, 0)[:1]),
        "score": np.array(VaultOwner(world / "anna/key").log_odds(result)),
    }
    assert find_exposed(PARAMETERS, held, truths) == set()
    assert find_exposed(PARAMETERS, [*held, secret], truths) == {"record", "score"}
    assert (world / "anna/key").stat().st_mode & 0o077 == 0


def test_a_visit_does_not_show_which_value_is_missing(world):
    full, gap = (files.read(files.VisitFile, world / f"cloud/anna/00000{n}.visit") for n in (1, 2))
    assert (list(dict(full.terms)), len(full.cells)) == (list(dict(gap.terms)), len(gap.cells))


def refused(folder, line):
    before = contents(folder)
    done = program("vault", *split_command(line), cwd=folder)
    assert done.returncode == 2
    assert contents(folder) == before
    return done.stderr


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("open cloud/result --key ben/key", "key of another vault"),
        (f"add cloud/ben anna/b.csv {ADD}", "key of another vault"),
        ("open cloud/result --key lost", "use a backup"),
        ("open cloud/result --key cloud/anna/public.key", "found a public key"),
        ("screen cloud/ben cloud/model --out r", "encrypted for another vault"),
        ("screen cloud/ben lab/run --out r", "has no visits"),
        ("screen cloud/anna cloud/model --out anna/key", "exists"),
        ("new cloud/anna --key k", "already holds a vault"),
        ("new other --key anna/key", "exists"),
        ("new other --key other/key", "handed over with the vault"),
        (f"add cloud/anna anna/a.csv {ADD}", "column 'name'"),
        ("add cloud/anna anna/b.csv --key anna/key --category sex=F,W", "'M' is none of"),
        ("volunteer cloud/anna --key anna/key --study s --columns name --out t", "cannot release"),
        ("remove cloud/anna", "--yes"),
        ("remove lab --yes", "not a vault"),
    ],
)
def test_a_mistake_is_one_sentence_and_changes_nothing(world, line, sentence):
    assert sentence in refused(world, line)


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        (lambda data: data[:-999], "cut short or damaged"),
        (lambda data: b"", "cut short"),
        (lambda data: data.replace(b"visit 1\n", b"visit 2\n", 1), "has vault format 2"),
        (lambda data: b"\x83\x58\x20" + data, "older format"),
    ],
)
def test_a_damaged_visit_is_named(copy, change, sentence):
    path = copy / "cloud/anna/000002.visit"
    path.write_bytes(change(path.read_bytes()))
    message = refused(copy, "screen cloud/anna cloud/model --out r")
    assert path.name in message
    assert sentence in message


def test_a_visit_under_another_number_is_refused(copy):
    first, second = (copy / f"cloud/anna/00000{n}.visit" for n in (1, 2))
    shutil.copy(first, second)
    assert "is not visit 2" in refused(copy, "screen cloud/anna cloud/model --out r")
    second.write_bytes(files.to_bytes(replace(files.read(files.VisitFile, first), number=2)))
    line = "volunteer cloud/anna --key anna/key --study s --columns Age --out t"
    assert "was altered" in refused(copy, line)


def test_a_column_that_no_visit_has_is_not_imputed(copy):
    vault(copy, "add cloud/ben anna/b.csv --key ben/key --category sex=F,M")
    assert "column 'dose'" in refused(copy, "screen cloud/ben lab/run --out r")


def test_volunteers_release_agreed_columns_and_are_counted_as_people(copy):
    for table in ("a.csv --ignore name", "b.csv"):
        vault(copy, f"add cloud/ben anna/{table} --key ben/key --category sex=F,M")

    def release(name, more):
        line = f"volunteer cloud/{name} --key {name}/key --columns Age,dose {more}"
        return vault(copy, line)["people_with_rarest_combination"]

    assert release("anna", "--study s --out 1.csv") == 1
    assert release("anna", "--study s --join 1.csv --out 2.csv") == 1
    assert release("ben", "--study s --join 2.csv --out 3.csv") == 2
    table = pd.read_csv(copy / "3.csv")
    assert list(table) == ["patient", "Age", "dose"]
    assert (list(table.Age), table.dose[0]) == ([70, 70, 90] * 2, 0.0021)
    release("anna", "--study other --out 4.csv")
    assert pd.read_csv(copy / "4.csv").patient[0] not in set(table.patient)


def test_removal_keeps_foreign_files(copy):
    assert vault(copy, "remove cloud/anna --yes")["visits_removed"] == 3
    assert [path.name for path in contents(copy / "cloud/anna")] == ["._000001.visit"]
    vault(copy, "remove cloud/ben --yes")
    assert not (copy / "cloud/ben").exists()


def test_a_fuzzed_file_with_a_valid_checksum_is_read_or_refused(tmp_path):
    sound = files.to_bytes(files.ModelFile(b"o", "ill", ((("value", "Age", ""), b"c"),)))[:-32]
    draw, path, accepted = random.Random(0), tmp_path / "model", 0
    for _ in range(500):
        content = bytearray(sound)
        content[draw.randrange(len(content))] = draw.randrange(256)
        path.write_bytes(content + hashlib.sha256(content).digest())
        with suppress(VaultError):
            accepted += bool(files.read(files.ModelFile, path).weights)
    assert 0 < accepted < 250
