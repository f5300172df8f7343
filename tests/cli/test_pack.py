"""`tclearn pack`: the commands read an archive like its folder, and leave nothing behind."""

import gc
import os
import shutil
import tempfile

import pytest

import tclearn as api
from tclearn.osutil.unpacked import Unpacked
from tests.support.program import one_object, tclearn
from tests.support.systems import needs_links, split_command

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: packed
rounds: 3
hospitals: 5
protocol: {name: majority, rule: two-thirds}
signature: Ed25519
data: {source: clinic.csv, label: ill, patient: each-row, confirmed: level}
model: {kind: logistic}
training: {epochs: 1, baselines: none}
faults:
  - {kind: twin, hospital: hospital-5}
  - kind: partition
    groups: [[hospital-1, hospital-2, hospital-5], [hospital-3, hospital-4, hospital-5/twin]]
    start: 0 s
    heal: 60 s
"""
RUN, ARCHIVE = "my runs/a", "my runs/a.tar.zst"


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """A folder with data, a run that has evidence, its anchor, and its archive."""
    folder = tmp_path_factory.mktemp("pack")
    (folder / "data").mkdir()
    rows = (f"{row % 2 + row / 500},{row % 7},{row % 2}" for row in range(300))
    (folder / "data/clinic.csv").write_text("\n".join(["level,days,ill", *rows]))
    (folder / "data/packed.yaml").write_text(SCENARIO)
    for words in (("run", "data/packed.yaml", "--out", RUN), ("pack", RUN)):
        done = tclearn(*words, cwd=folder)
        assert done.returncode == 0, done.stderr
    assert "as sensitive as the run" in done.stdout
    return folder


@pytest.fixture(autouse=True)
def temporary(home, tmp_path_factory, monkeypatch):
    """The folder for temporary files, which every test must leave without unpacked ones."""
    folder = tmp_path_factory.mktemp("temporary_files")  # Markdown escapes the underscore
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    monkeypatch.chdir(home)
    yield folder
    assert not list(folder.glob("tclearn-*"))


def tree(folder):
    return {p.relative_to(folder): p.is_file() and p.read_bytes() for p in folder.rglob("*")}


def test_an_archive_is_private_and_holds_every_file_and_folder(home):
    assert (home / ARCHIVE).stat().st_mode & 0o077 == 0
    with Unpacked() as unpacked:
        assert tree(unpacked.open(home / ARCHIVE)) == tree(home / RUN)


def test_the_bytes_do_not_depend_on_the_name_the_times_or_the_permissions(home, tmp_path):
    copy = shutil.copytree(home / RUN, tmp_path / "other", copy_function=shutil.copyfile)
    os.utime(copy / "run.json", (1, 1))
    (copy / "run.json").chmod(0o755)
    packed = api.pack(copy)
    assert packed.path.read_bytes() == (home / ARCHIVE).read_bytes()
    sizes = [len(content) for content in tree(copy).values() if content is not False]
    assert (packed.file_count, packed.unpacked_bytes) == (len(sizes), sum(sizes))
    assert packed.size_bytes < packed.unpacked_bytes / 2


@pytest.mark.parametrize(
    "line",
    [
        "audit RUN --anchor 'my runs/a.anchor.json'",
        "audit RUN --level L4 --json",
        "audit RUN/ledger/hospital-2 --replica RUN/ledger/hospital-1 --json",
        "audit RUN/ledger/nobody",
        "ledger model-at RUN 1",
        "ledger model-at data/../RUN 1 --json",
        "ledger diff RUN RUN",
        "ledger export RUN",
        "principles RUN --json",
    ],
)
def test_a_command_says_the_same_of_an_archive_as_of_its_folder(line, home):
    def said(run):
        done = tclearn(*(word.replace("RUN", run) for word in split_command(line)))
        return done.returncode, (done.stdout + done.stderr).replace(str(home), "data/..")

    status, text = said(ARCHIVE)
    assert (status, text.replace(ARCHIVE, RUN)) == said(RUN)


def test_the_commands_that_an_audit_prints_work_through_the_archive():
    (culprit,) = one_object(tclearn("audit", ARCHIVE, "--json").stdout)["culprits"]
    assert f"'{ARCHIVE}/blobs/" in culprit["check"]
    assert tclearn(*split_command(culprit["check"])[1:]).returncode == 0


def test_outputs_are_next_to_the_archive_and_name_it(home, tmp_path):
    archive = shutil.copy(home / ARCHIVE, tmp_path)
    for words in (("report",), ("anchor",), ("audit", "--report", tmp_path / "audit.md")):
        assert tclearn(*words, archive).returncode == 0
    for name in ("a.report.html", "audit.md"):
        page = (tmp_path / name).read_text()
        assert archive in page
        assert "-unpacked" not in page
    assert (tmp_path / "a.anchor.json").read_text() == (home / f"{RUN}.anchor.json").read_text()


def test_python_reads_an_archive_until_the_result_is_dropped(temporary):
    result = api.load_run(ARCHIVE)
    assert result.rounds.equals(api.load_run(RUN).rounds)
    assert result.model().classes == api.load_run(RUN).model().classes
    assert api.audit(ARCHIVE).judgement.value == "VALID"
    assert "-unpacked" not in f"{result}{api.compare(result, RUN)}"
    assert [each.stat().st_mode & 0o777 for each in temporary.glob("tclearn-*")] == [0o700]
    del result
    gc.collect()


def test_a_shared_copy_can_be_packed_and_audited_against_the_anchor(tmp_path):
    copy = api.share(ARCHIVE, tmp_path / "copy").path
    packed = one_object(tclearn("pack", copy, "--json").stdout)
    assert packed["shared"]
    assert tclearn("audit", packed["archive"], "--anchor", f"{RUN}.anchor.json").returncode == 0
    with pytest.raises(api.ReportError) as refusal:
        api.load_run(packed["archive"])
    assert str(refusal.value).startswith(f"{copy}.tar.zst is a shared copy")


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("pack", RUN), "exists; give another file"),
        (("pack", ARCHIVE), "is an archive already"),
        (("pack", "data"), "is no run"),
        (("pack", RUN, "--out", f"{RUN}/a.tar.zst"), "is inside the run"),
        (("pack", RUN, "--out", "missing/a.tar.zst"), "cannot write"),
        (("run", ARCHIVE, "--resume"), "this would change it"),
        (("export-model", ARCHIVE, "--for", "hospital-1"), "this would change it"),
        (
            ("watermark", "embed", "m", "--run", ARCHIVE, "--owner", "hospital-1", "--key", "k"),
            "this would change it",
        ),
    ],
)
def test_a_refusal_names_its_reason_and_changes_nothing(words, reason, home):
    before = tree(home)
    done = tclearn(*words)
    assert (done.returncode, reason in done.stderr) == (2, True), done.stderr
    assert tree(home) == before


@needs_links
def test_a_run_with_a_link_is_not_packed(home, tmp_path):
    copy = shutil.copytree(home / RUN, tmp_path / "run")
    (copy / "notes").symlink_to(home / "data/clinic.csv")
    with pytest.raises(api.StoreError, match="has a link"):
        api.pack(copy)
    assert list(tmp_path.iterdir()) == [copy]
