"""``tclearn export-model --for`` and ``tclearn watermark``: marked models are traced."""

import json
import shutil
from pathlib import Path

import pytest

from tclearn.demonstrations.watermarks.keys import read_bit_counts, read_key
from tclearn.demonstrations.watermarks.methods import ownership
from tclearn.demonstrations.watermarks.methods.signs import ALPHA
from tclearn.fl.models.model import initial_weights
from tclearn.fl.models.model_files import from_bytes, read_model_spec, to_bytes
from tests.support.program import called
from tests.support.recorded import recorded

pytestmark = pytest.mark.slow

MODEL = "model={kind: mlp, hidden: [16]}"


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A run, its model, and the copies of three members."""
    folder = tmp_path_factory.mktemp("marks")
    run = recorded(folder, MODEL)
    for words in ([], ["--for", "hospital-1"], ["--for", "hospital-2"], ["--for", "hospital-3"]):
        file = folder / f"{'-'.join(words[1:]) or 'model'}.safetensors"
        assert called("export-model", run, *words, "--out", file)[0] == 0
    return folder


@pytest.fixture
def own(place: Path, tmp_path: Path) -> Path:
    """A copy that a test may change."""
    return Path(shutil.copytree(place, tmp_path / "own"))


def test_a_leaked_copy_is_traced_to_its_member(place: Path) -> None:
    leaked = place / "hospital-2.safetensors"
    status, out, _ = called("watermark", "trace", leaked, "--run", place / "run")
    assert (status, out.splitlines()[-1]) == (0, "derived from the copy of: hospital-2")
    words = ("watermark", "trace", place / "model.safetensors", "--run", place / "run", "--json")
    status, out, _ = called(*words)
    assert (status, json.loads(out)["named"]) == (1, [])


def test_of_two_owners_the_one_who_registered_first_is_right(own: Path) -> None:
    model, run = own / "model.safetensors", own / "run"
    for owner in ("hospital-1", "hospital-4"):
        words = ("--owner", owner, "--key", own / owner, "--out", own / f"{owner}.st")
        status, _, err = called("watermark", "embed", model, "--run", run, "--bits", "64", *words)
        assert status == 0, err
        model = own / f"{owner}.st"
    keys = ("--key", own / "hospital-4", "--key", own / "hospital-1")  # they note the length
    status, out, _ = called("watermark", "extract", model, *keys, "--run", run, "--json")
    found = json.loads(out)
    assert status == 0
    assert [each["found"] for each in found["marks"]] == [True, True]
    assert [each["bits"] for each in found["marks"]] == [64, 64]
    assert found["owner"] == "hospital-1"
    untouched = called("watermark", "extract", own / "model.safetensors", *keys)
    assert untouched[0] == 1


@pytest.mark.parametrize("bits", ["64", "256"])
def test_the_original_reveals_a_permuted_mark_and_puts_none_into_other_models(own, bits) -> None:
    model, marked, suspect = own / "model.safetensors", own / "marked", own / "suspect"
    key = ("--key", own / "key")
    (own / "key").write_text("ab" * 32 + f"\nbits {bits}\n")
    words = ("--run", own / "run", "--owner", "hospital-1", "--bits", bits, "--out", marked)
    assert called("watermark", "embed", model, *key, *words)[0] == 0
    spec = read_model_spec(marked.read_bytes())

    def extract(weights, *more):
        suspect.write_bytes(to_bytes(weights))
        return called("watermark", "extract", suspect, *key, *more)[0]

    permuted = dict(from_bytes(spec, marked.read_bytes()))
    for name, axis in (("layers.00.weight", 0), ("layers.00.bias", 0), ("layers.01.weight", 1)):
        permuted[name] = permuted[name].flip(axis)
    assert extract(permuted) == 1
    assert extract(permuted, "--original", model) == 0
    said = called("watermark", "extract", suspect, *key, "--original", model, "--json")[1]
    assert json.loads(said)["marks"][0]["errors"] == 0
    for unrelated in (initial_weights(spec, seed) for seed in range(100, 105)):
        assert extract(unrelated, "--original", model) == 1
        assert extract(unrelated, "--original", marked) == 2


def test_an_original_that_resembles_a_mark_by_chance_is_accepted(place, tmp_path) -> None:
    model = place / "model.safetensors"
    weights = from_bytes(read_model_spec(model.read_bytes()), model.read_bytes())
    keys = (number.to_bytes(32) for number in range(100_000))
    key = next(key for key in keys if ownership.extract(weights, key, 64).p_value < ALPHA)
    (tmp_path / "key").write_text(f"{key.hex()}\nbits 64\n")
    words = ("--key", tmp_path / "key", "--original", model)
    assert called("watermark", "extract", model, *words)[0] != 2


def test_a_key_that_another_command_has_just_made_is_kept(tmp_path, monkeypatch) -> None:
    def draw_while_overtaken(size):
        (tmp_path / "key").write_text("ab" * size)
        return "cd" * size

    monkeypatch.setattr("secrets.token_hex", draw_while_overtaken)
    assert read_key(tmp_path / "key", make=True).hex() == "ab" * 32


def test_a_key_that_another_command_is_still_writing_is_awaited(tmp_path, monkeypatch) -> None:
    (tmp_path / "key").touch()
    monkeypatch.setattr("time.sleep", lambda _: (tmp_path / "key").write_text("ab" * 32))
    assert read_key(tmp_path / "key", make=True).hex() == "ab" * 32


def test_a_changed_model_is_not_loaded(own: Path) -> None:
    model = own / "model.safetensors"
    content = bytearray(model.read_bytes())
    content[-1] ^= 1
    model.write_bytes(content)
    words = ("--run", own / "run", "--owner", "hospital-1", "--key", own / "key")
    status, _, err = called("watermark", "embed", model, *words)
    assert status == 2
    assert "model.safetensors was changed: expected SHA-256" in err


def test_a_model_is_what_its_card_says(own: Path, tmp_path: Path) -> None:
    genesis = ("--genesis", own / "run" / "ledger" / "hospital-1" / "00000000.seg")
    copy = own / "hospital-2.safetensors"
    status, out, err = called("check-model", copy, *genesis)
    assert status == 3, err
    assert ", the copy for hospital-2" in out
    other = own / "hospital-3.safetensors"
    shutil.copy(
        other.with_name(other.name + ".card.json"), copy.with_name(copy.name + ".card.json")
    )
    status, out, _ = called("check-model", copy, *genesis)
    assert status == 1
    assert "hospital-2.safetensors was changed" in out
    stranger = (
        recorded(tmp_path / "other", "seed=8", "rounds=1", "faults=[]")
        / "ledger"
        / "hospital-1"
        / "00000000.seg"
    )
    assert called("check-model", other, "--genesis", stranger)[0] == 1


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        ("drop the first line", "register.jsonl:1: an earlier line was changed, added or removed"),
        ("swap two lines", "register.jsonl:1: an earlier line was changed, added or removed"),
        ("spoil a signature", "register.jsonl:1: the signature of hospital-1 does not verify"),
        ("nonsense", "register.jsonl:1: expected a signed statement, found something else"),
    ],
)
def test_a_changed_register_is_refused(own: Path, change: str, sentence: str) -> None:
    file = own / "run" / "marks" / "register.jsonl"
    lines = file.read_text().splitlines(keepends=True)
    if change == "drop the first line":
        lines = lines[1:]
    elif change == "swap two lines":
        lines = [lines[1], lines[0], *lines[2:]]
    elif change == "spoil a signature":
        envelope = json.loads(lines[0])
        signed = envelope["signatures"][0]
        signed["sig"] = ("B" if signed["sig"][0] == "A" else "A") + signed["sig"][1:]
        lines[0] = json.dumps(envelope) + "\n"
    else:
        lines = ["[[[1]]]\n"]
    file.write_text("".join(lines))
    status, _, err = called("watermark", "trace", own / "model.safetensors", "--run", own / "run")
    assert status == 2
    assert sentence in err


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_key_is_read_as_windows_saves_it(tmp_path: Path, encoding: str) -> None:
    key = bytes(range(32))
    (tmp_path / "key").write_text(f"{key.hex()}\nbits 64\n", encoding, newline="\r\n")
    assert (read_key(tmp_path / "key"), read_bit_counts(tmp_path / "key")) == (key, [64])


def test_faulty_words_are_answered_by_a_sentence(own: Path) -> None:
    model, run = own / "model.safetensors", own / "run"
    (own / "key").write_text("secret")
    (own / "text").write_text("no model")
    faults = {
        ("export-model", run, "--for", "hospital-9"): "hospital-9 is not a member; members are",
        ("export-model", run, "--height", "99"): "ends at height 5; give a height that it has",
        ("watermark", "extract", model, "--key", own / "key"): "key is not a watermark key",
        ("watermark", "extract", model, "--key", own / "none"): "none: No such file",
        ("watermark", "trace", own / "text", "--run", run): "text contains no model",
    }
    for words, sentence in faults.items():
        status, out, err = called(*words)
        assert (status, out) == (2, "")
        assert sentence in err
