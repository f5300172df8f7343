"""``tclearn data mark`` and ``seal``: files that leave a hospital are traced and checked."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from tclearn.fl.data.builtin_datasets import _WDBC
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tests.support.learning import smooth
from tests.support.program import called

pytestmark = pytest.mark.slow


@pytest.fixture
def place(tmp_path: Path) -> Path:
    """A table and a file of images."""
    shutil.copy(_WDBC, tmp_path / "clinic.csv")
    np.savez(tmp_path / "scans.npz", train_images=smooth(50), train_labels=np.arange(50) % 2)
    return tmp_path


def test_a_table_and_images_are_traced(place: Path) -> None:
    key = ("--key", place / "k")
    asked = ("--for", "university", "--for", "company", "--json")
    for name, more in (("clinic.csv", ("--original", place / "clinic.csv")), ("scans.npz", ())):
        file, copy = place / name, place / f"copy-{name}"
        assert called("data", "mark", file, *key, "--for", "company", "--out", copy)[0] == 0
        status, out, err = called("data", "trace", copy, *key, *asked, *more)
        assert (status, json.loads(out)["named"]) == (0, ["company"]), err
        status, out, _ = called("data", "trace", file, *key, *asked, *more)
        assert (status, json.loads(out)["named"]) == (1, [])
    before, after = (np.load(place / name) for name in ("scans.npz", "copy-scans.npz"))
    assert np.array_equal(before["train_labels"], after["train_labels"])


def test_a_column_is_kept_when_asked(place: Path) -> None:
    words = ("--key", place / "k", "--for", "a", "--keep", "mean radius", "--out", place / "x.csv")
    assert called("data", "mark", place / "clinic.csv", *words)[0] == 0
    before, after = (
        [line.split(",") for line in (place / name).read_text().splitlines()]
        for name in ("clinic.csv", "x.csv")
    )
    kept = before[0].index("mean radius")
    assert [row[kept] for row in before] == [row[kept] for row in after]
    assert [row[-1] for row in before] == [row[-1] for row in after]
    assert before != after


@pytest.mark.parametrize(
    ("step", "changed"), [(0.01, {"dose", "crp"}), (1, {"dose", "crp", "year"})]
)
def test_ids_zeros_and_if_possible_whole_numbers_stay_as_they_are(tmp_path, step, changed):
    rng, count = np.random.default_rng(0), 300
    columns = {
        "mrn": rng.integers(1000, 1100, count),
        "hadm_id": rng.integers(1, 10**5, count),
        "rownames": rng.permutation(count) + 1,
        "facility": rng.integers(1, 200, count),
        "year": rng.integers(1930, 2000, count),
        "dose": np.maximum(rng.integers(-100, 500, count), 0) * step,
        "crp": rng.integers(1, 500, count) * step,
    }
    file, key = tmp_path / "x.csv", ("--key", tmp_path / "k", "--for", "a")
    (tmp_path / "k").write_text("ab" * 32)
    table = np.column_stack(list(columns.values()))
    np.savetxt(file, table, "%g", ",", header=",".join(columns), comments="")
    assert called("data", "mark", file, *key)[0] == 0
    before, after = (
        np.genfromtxt(path, delimiter=",", names=True) for path in (file, tmp_path / "x-a.csv")
    )
    assert {name for name in columns if (before[name] != after[name]).any()} == changed
    assert all((np.sign(before[name]) == np.sign(after[name])).all() for name in columns)
    assert called("data", "trace", tmp_path / "x-a.csv", *key, "--original", file)[0] == 0


def test_a_table_with_one_measurement_is_traced_by_its_row_numbers(tmp_path):
    days = np.random.default_rng(0).geometric(0.1, 1000)
    file, key = tmp_path / "x.csv", ("--key", tmp_path / "k", "--for", "a")
    (tmp_path / "k").write_text("ab" * 32)
    file.write_text("row,days\n" + "".join(f"{row},{day}\n" for row, day in enumerate(days)))
    changed = json.loads(called("data", "mark", file, *key, "--json")[1])["changed"]
    said = called("data", "trace", tmp_path / "x-a.csv", *key, "--original", file, "--json")[1]
    # The z-score is about 0.75 times the root of the number of changes if all rows are matched.
    assert json.loads(said)["copies"][0]["deviations"] > 0.65 * changed["days"] ** 0.5


def test_a_detached_seal_names_the_line(place: Path) -> None:
    file = place / "clinic.csv"
    _, out, _ = called("data", "seal", file, "--key", place / "k", "--json")
    signer = json.loads(out)["signer"]
    assert called("data", "check-seal", file, "--signer", signer)[0] == 0
    settings = (
        f"data.source={file}",
        "data.label=malignant",
        "data.patient=each-row",
        f"data.signer={signer}",
    )
    learned = ("data", "check", "quickstart", *(x for each in settings for x in ("--set", each)))
    assert called(*learned)[0] == 0
    file.write_bytes(file.read_bytes().replace(b"17.99", b"17.98", 1))
    status, out, _ = called("data", "check-seal", file, "--signer", signer)
    assert status == 1
    assert "has changed since it was sealed: line 2" in out
    status, _, err = called(*learned)
    assert status == 2
    assert "clinic.csv has changed since it was sealed: line 2" in err


def test_a_seal_inside_images_can_be_taken_out(place: Path) -> None:
    words = ("--key", place / "k", "--inside", "--json")
    _, out, _ = called("data", "seal", place / "scans.npz", *words)
    signer = json.loads(out)["signer"]
    assert called("data", "unseal", place / "scans-sealed.npz", "--signer", signer)[0] == 0
    assert np.array_equal(np.load(place / "scans-sealed-original.npz")["train_images"], smooth(50))
    status, _, err = called("data", "unseal", place / "scans.npz", "--signer", signer)
    assert status == 2
    assert "carry no seal" in err


def test_faulty_words_are_answered_by_a_sentence(place: Path) -> None:
    table, scans, key = place / "clinic.csv", place / "scans.npz", ("--key", place / "k")
    called("data", "mark", scans, *key, "--for", "a", "--out", place / "made.npz")
    np.savez(place / "none.npz", x=np.arange(3))
    faults = {
        ("trace", table, *key, "--for", "a"): "give it with --original",
        ("trace", scans, *key, "--for", "a", "--size", "28"): "expected a height and a width",
        ("trace", scans, *key, "--for", "a", "--size", "9x9"): "cannot be crops of 9 x 9",
        ("mark", place / "none.npz", *key, "--for", "a"): "none.npz contains no greyscale images",
        ("mark", table, *key, "--for", "a", "--keep", "raduis"): "there is no column 'raduis'",
        ("check-seal", table, "--signer", "x"): "expected the 64 hexadecimal digits",
        ("check-seal", table, "--signer", "0" * 64): "clinic.csv.seal.json: cannot be read",
    }
    for words, sentence in faults.items():
        status, out, err = called("data", *words)
        assert (status, out) == (2, ""), words
        assert sentence in err


def test_a_model_is_asked_whether_it_learned_marked_images(place: Path) -> None:
    scans, key = place / "scans.npz", ("--key", place / "k", "--for", "university")
    done = called("data", "mark", scans, *key, "--learnable", "--out", place / "learnable.npz")
    assert done[0] == 0, done[2]
    spec = ModelSpec("logistic", 32 * 32, 2)
    (place / "model").write_bytes(to_bytes(initial_weights(spec, 0)))
    words = ("watermark", "trained-on", place / "model", "--images", scans, *key)
    status, out, err = called(*words)
    assert status == 1, err
    assert "this does not show that the images were not used" in out
    status, _, err = called("data", "mark", place / "clinic.csv", *key, "--learnable")
    assert status == 2
    assert "a learnable watermark needs images" in err


def test_a_marked_table_keeps_missing_codes_and_is_safe_in_a_spreadsheet(tmp_path):
    rows = [f"{999 if n % 10 == 0 else 50.25 + n / 2},=A{n},{n * 37 % 101}.25" for n in range(100)]
    file, copy, key = tmp_path / "x.csv", tmp_path / "x-a.csv", ("--key", tmp_path / "k")
    file.write_text("\n".join(["weight,note,crp", *rows]), "utf-8-sig")
    assert called("data", "mark", file, "--for", "a", *key)[0] == 0
    assert copy.read_text().startswith("\ufeffweight,note,crp\n999,'=A0,")
    assert called("data", "trace", copy, "--for", "a", *key, "--original", file)[0] == 0
