"""The documents against the program: commands run, links lead somewhere, tables agree.

Console blocks show commands behind ``$`` and their output. Those of tclearn are run in README.md
and other pages, the blocks of one section in one folder and in order. Digests, scores,
simulated times and counts depend on the machine and on versions: their form is compared. All else
is compared word by word. A line of ``…`` stands for any number of omitted lines.

    python -m tests.project.test_docs_readme [PAGE ...]       renews the outputs that they show
"""

import doctest
import json
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import chdir
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

import pytest

from docs.generators.figures import draw
from docs.generators.reference import generated
from tests.runners.campaign import list_parts
from tests.support.documents import DOCUMENTS, as_anchor, write_files
from tests.support.places import ROOT
from tests.support.program import tclearn as program

README = ROOT / "README.md"
SHOWN = (
    README,
    *sorted((ROOT / "docs").glob("*.md")),
    ROOT / "docs" / "reference" / "protocols.md",
)
"""The documents whose console blocks are run. Mere patterns of commands are in `sh` blocks."""
COLUMN_COUNT = 100
"""Width of the terminal that the README shows."""
OMITTED = "…"
CAVEAT = re.compile(r"warning|[Nn]ot |  - |(limits|timing|untried|backdoor|faults) ")
"""The beginning of a line that the README must not omit."""

FORMS = (
    (r"sha256/[0-9a-f]{2}/", "sha256/"),
    (r"\b[0-9a-f]{64}\b", "<digest>"),
    (r"\b[0-9a-f]{16}\b", "<short digest>"),
    (r"\d+\.\d %", "<percent>"),
    (r"\d+\.\d (± \d+\.\d|\(\d+\.\d to \d+\.\d\))", "<estimate>"),
    (r"-?\d+\.\d points \(-?\d+\.\d to -?\d+\.\d\)", "<points>"),
    (r"[+-]\d+\.\d points \(95 % CI \S+ to \S+\)", "<gain>"),
    (r"\b\d+\.\d\d s\b", "<time>"),
    (r"\d\.\d\d +\d\.\d\d to \d\.\d\d", "<AUC>"),
    (r"\b\d+ (of \d+ (?:accept|reject))", r"# \1"),
    (r"\b\d+ (x |events|signatures|distinct|cosignatures|times|verdicts)", r"# \1"),
    (r"\b\d+\.\d [kM]B\b", "<size>"),
    (r"\b\d+ (lines|plans)", r"# \1"),
    (r"\d+ % (with \d|without)", r"<percent> \1"),
    (r"factor: \d+\.\d+", "<factor>"),
    (r" +", " "),
)
"""What differs between machines and versions, and the form in which it is compared."""


@dataclass(slots=True)
class Command:
    """A command of a document, with what stands under it."""

    line: str
    """What is typed."""
    output: list[str] = field(default_factory=list)
    """The lines that the document shows."""
    status: int | None = None
    """Its exit status, once it has run."""


def console_blocks(text: str) -> Iterator[str]:
    for block in re.findall(r"^```console\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        yield str(block)


def commands(block: str) -> list[Command]:
    found: list[Command] = []
    for line in block.splitlines():
        if line.startswith("$ "):
            found.append(Command(line[2:]))
        elif found:
            found[-1].output.append(line)
    return found


def sections(document: Path) -> dict[str, list[Command]]:
    """The commands of a document by section, where some are of tclearn."""
    parts = re.split(r"^##? (.+)$", document.read_text("utf-8"), flags=re.MULTILINE)
    if document == README:
        parts[2:] = ["".join(parts[2::2])]
    named = zip(parts[1::2], parts[2::2], strict=True)
    found = {
        title: [each for block in console_blocks(text) for each in commands(block)]
        for title, text in named
    }
    return {title: lines for title, lines in found.items() if any(map(is_ours, lines))}


def is_ours(command: Command) -> bool:
    return arguments(command) is not None


def arguments(command: Command) -> list[str] | None:
    """The arguments of a command of tclearn; None of any other program."""
    program, *rest = shlex.split(command.line, comments=True)
    return rest if program in ("tclearn", ".venv/bin/tclearn") else None


def outputs(lines: list[Command], folder: Path) -> Iterator[tuple[Command, list[str]]]:
    """Run the commands of a section; yield what each printed, with ``echo $?`` answered."""
    status = 0
    for command in lines:
        given = arguments(command)
        if given is not None:
            done = program(*given, cwd=folder, variables={"COLUMNS": str(COLUMN_COUNT)})
            told = given[0] in ("study", "explore", "threshold", "examples")  # progress or a note
            errors = [] if told else done.stderr.splitlines()
            assert set(errors) <= set(command.output), done.stderr
            status = command.status = done.returncode
            yield command, [line.rstrip() for line in (*done.stdout.splitlines(), *errors)]
        elif command.line.startswith("python examples/tamper.py"):
            subprocess.run([sys.executable, *shlex.split(command.line)[1:]], cwd=folder, check=True)
        elif command.line == "echo $?":
            yield command, [str(status)]


def in_form(lines: list[str]) -> list[str]:
    """Lines as they are compared: without empty ones at the ends, numbers in their form."""
    text = "\n".join(lines).strip("\n")
    for pattern, form in FORMS:
        text = re.sub(pattern, form, text)
    return [line.rstrip() for line in text.splitlines()]


def excerpt(printed: list[str], shown: list[str]) -> list[str]:
    """Omit from an output what a document omits; nothing, if a line after a gap is not found."""
    kept, rest = list[str](), printed
    for before, line in pairwise(["", *"\n".join(shown).strip("\n").splitlines()]):
        if before == OMITTED:
            forms = [in_form([each]) for each in rest]
            if in_form([line]) not in forms:
                return printed
            rest = rest[forms.index(in_form([line])) :]
        kept, rest = ([*kept, line], rest) if line == OMITTED else (kept + rest[:1], rest[1:])
    return kept if kept[-1:] == [OMITTED] else kept + rest


@pytest.mark.parametrize(
    ("shown", "agrees"),
    [("a…d", True), ("…c…", True), ("a…c", False), ("…c…b…", False), ("…x…", False), ("b…", False)],
)
def test_an_excerpt_omits_lines_only_where_it_says_so(shown: str, agrees: bool) -> None:
    assert (excerpt([*"abcd"], [*shown]) == [*shown]) is agrees


@pytest.mark.slow
@pytest.mark.parametrize(
    ("document", "title"), [(page, title) for page in SHOWN for title in sections(page)]
)
def test_commands_print_what_the_documents_show(document: Path, title: str, tmp_path: Path) -> None:
    write_files(document, tmp_path)
    for command, found in outputs(sections(document)[title], tmp_path):
        if command.output:
            assert in_form(command.output) == in_form(excerpt(found, command.output)), command.line
        if document == README:
            named = re.search(r"exit status (\d)", command.line)
            assert command.status == (int(named[1]) if named else 0), command.line
            caveats = [line for line in found if CAVEAT.match(line)] if command.output else []
            assert set(in_form(caveats)) <= {*in_form(command.output)}, command.line


def test_the_readme_is_short_and_shows_the_main_commands() -> None:
    text = README.read_text("utf-8")
    assert text.count("\n") <= 250
    assert len(text.split()) <= 2100
    assert "$ make demo" in text
    shown = [each.line for lines in sections(README).values() for each in lines]
    uses = [line.split()[1] for line in shown]
    assert uses.index("run") < uses.index("audit") < uses.index("replay") < uses.index("quorums")
    assert uses.index("quorums") < uses.index("threshold")


def test_the_table_of_the_readme_has_the_figures_of_the_results() -> None:
    results = (ROOT / "docs" / "results.md").read_text("utf-8").replace(" ", "")
    results = re.sub(r"(?<=\))\|`[^|]*", "", results)  # the README omits the columns of attacks
    rows = re.findall(r"^\|[^|]*(\| \d+\.\d.*)$", README.read_text("utf-8"), re.MULTILINE)
    assert rows
    assert [row for row in rows if row.replace(" ", "") not in results] == []


def test_the_readme_has_the_measured_thresholds_of_ten_hospitals():
    results = (ROOT / "docs" / "results" / "fault-thresholds.md").read_text("utf-8")
    measured = re.findall(r"^\|10, \D*(\d/\d)\|(\d)\|(\d)\|", results, re.MULTILINE)
    text = README.read_text("utf-8").replace("*", "")
    assert len(measured) == 3
    assert re.findall(r"^\| more than (\d/\d)\D*(\d) \| (\d) \|", text, re.MULTILINE) == measured


@pytest.mark.slow
def test_the_python_of_the_readme_gives_what_it_shows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (session,) = re.findall(r"```pycon\n(.*?)```", README.read_text("utf-8"), re.DOTALL)
    test = doctest.DocTestParser().get_doctest(session, {}, README.name, None, 0)
    assert doctest.DocTestRunner().run(test) == (0, session.count(">>>"))


def test_the_readme_has_the_figures_of_its_real_table() -> None:
    results = (ROOT / "docs" / "results" / "learning.md").read_text("utf-8")
    row = r"\|gusto\|([\d,]+)\|(\d+)\|AUROC ([\d.]+)\|\N{MINUS SIGN}([\d.]+)"
    ((rows, sites, auroc, shortfall),) = re.findall(row, results)
    (passage,) = re.findall(r".*GUSTO.*", README.read_text("utf-8"))
    (gap,) = re.findall(r"\|fcon\|.*?\|\N{MINUS SIGN}([\d.]+)", results)
    figures = re.findall(r"\d[\d,.]*", passage.replace("FCON 1000", "FCON"))
    assert figures == [rows, sites, auroc, shortfall, f"{float(gap) / 100:.2f}"]


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))
def test_every_link_of_a_document_leads_somewhere(document: Path) -> None:
    text = re.sub(r"^```.*?^```$", "", document.read_text("utf-8"), flags=re.MULTILINE | re.DOTALL)
    for target in re.findall(r"\]\(([^)\s]+)\)", text):
        if re.match(r"[a-z]+:", target):
            continue
        path, _, anchor = target.partition("#")
        file = (document.parent / path).resolve() if path else document
        assert file.exists(), f"{document.name} links to {target}"
        if anchor:
            assert anchor in anchors(file), f"{document.name} links to {target}"


def test_the_index_links_to_every_page() -> None:
    index = ROOT / "docs" / "README.md"
    linked = {index.parent / path for path in re.findall(r"\]\((.+?)\)", index.read_text("utf-8"))}
    assert set(index.parent.rglob("*.md")) - linked == {index}


def anchors(document: Path) -> set[str]:
    """The anchors of a document's headings."""
    headings = re.findall(r"^#+ (.+)$", document.read_text("utf-8"), re.MULTILINE)
    return set(map(as_anchor, headings))


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))
def test_the_make_targets_and_modules_that_a_document_names_exist(document: Path) -> None:
    text = document.read_text("utf-8")
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE))
    for folder in (ROOT / "tests").iterdir():
        targets |= {f"test-{folder.name}", f"campaign-{folder.name}"}
    if "make campaign-" in text:
        with chdir(ROOT):
            targets |= {f"campaign-{part}" for part in list_parts()}
    for target in re.findall(r"(?:`|\$ )make ([a-z-]+)", text):
        assert target in targets, target
    for module in re.findall(r"python -m ((?:benchmarks|tests)[\w.]*)", text):
        path = ROOT / module.replace(".", "/")
        assert path.with_suffix(".py").exists() or (path / "__main__.py").exists(), module


def test_every_file_that_the_architecture_names_exists() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text("utf-8")
    names = re.findall(r"`([\w/]+(?:\.py|/))`", text)
    package = ROOT / "src" / "tclearn"
    homes = ROOT, package, package / "simulation", package / "simulation" / "coalition"
    assert len(names) > 50
    assert [name for name in names if not any((home / name).exists() for home in homes)] == []


# docs/reference/scenario-files.md


def test_the_schemas_and_reference_pages_are_generated_from_the_code() -> None:
    for file, content in generated().items():
        assert file.read_text("utf-8") == content, f"{file.name} is stale; run make docs"


def test_the_reference_pages_name_every_key() -> None:
    pages = "".join(page.read_text("utf-8") for page in (ROOT / "docs").rglob("*-keys.md"))
    schemas = [json.loads(file.read_bytes()) for file in ROOT.glob("scenarios/*/*.schema.json")]
    parts = [part for schema in schemas for part in (schema, *schema["$defs"].values())]
    keys = {key for part in parts for key in part.get("properties", ())}
    assert {"scenario", "study", "trigger"} <= keys <= set(re.findall(r"`(\w+)[`:]", pages))


def test_the_page_on_scenarios_names_every_key_of_a_cost_profile() -> None:
    page = (ROOT / "docs" / "reference" / "scenario-files.md").read_text("utf-8")
    profile = (ROOT / "scenarios" / "costs" / "default.yaml").read_text("utf-8")
    assert set(re.findall(r"`(\w+_ns)`", page)) == set(re.findall(r"^(\w+):", profile, re.M))


def test_the_examples_on_the_page_on_studies_are_read() -> None:
    from tclearn.config.parsing.yaml_loader import Tree, read_yaml
    from tclearn.studies.definition.plan import plan
    from tclearn.studies.definition.source import parse

    text = (ROOT / "docs" / "studies.md").read_text("utf-8")
    text += (ROOT / "docs" / "reference" / "study-files.md").read_text("utf-8")
    for example in re.findall(r"^```yaml\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        tree: Tree | None = read_yaml(example, str, {})
        assert isinstance(tree, dict)
        if "study" in tree:
            plan(parse(example, "example"))


def example() -> str:
    text = (ROOT / "docs" / "reference" / "scenario-files.md").read_text("utf-8")
    (found,) = re.findall(r"^```yaml\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    return str(found)


@pytest.mark.slow
def test_the_complete_example_runs_as_the_page_says(tmp_path: Path) -> None:
    (tmp_path / "clinics.yaml").write_text(example(), "utf-8")
    lines = [Command("tclearn run clinics.yaml --out run --quiet"), Command("echo $?")]
    lines += [Command("tclearn audit run"), Command("echo $?")]
    printed = [found for _, found in outputs(lines, tmp_path)]
    assert printed[1] == ["0"]
    assert printed[2][-1] == "INCOMPLETE"
    assert printed[3] == ["3"]
    rounds = (tmp_path / "run" / "metrics" / "rounds.csv").read_text("utf-8").splitlines()
    assert [row.split(",")[2] for row in rounds[1:]] == ["ghent", "leuven", "liege", "", "ghent"]


def test_the_default_cost_profile_names_the_command_that_measured_it() -> None:
    from benchmarks.performance.cost_profile import document

    text = (ROOT / "scenarios" / "costs" / "default.yaml").read_text("utf-8")
    times = {key: int(value) for key, value in re.findall(r"^(\w+): (\d+)", text, re.M)}
    assert text.endswith(document(times, "openssl"))


@pytest.mark.slow
def test_the_figures_are_drawn_by_their_script(tmp_path: Path) -> None:
    figures = ROOT / "docs" / "figures"
    draw(tmp_path)
    drawn = {path.name for path in tmp_path.glob("*.svg")}
    assert drawn == {path.name for path in figures.glob("*.svg")}
    committed = (figures / "two-thirds.svg").read_text("utf-8")
    assert (tmp_path / "two-thirds.svg").read_text("utf-8") == committed


def renew(document: Path) -> None:
    """Write the output of today into a document, where it shows output at all."""
    renewed, text = "", document.read_text("utf-8")
    for lines in sections(document).values():
        with tempfile.TemporaryDirectory() as folder:
            write_files(document, Path(folder))
            for command, found in outputs(lines, Path(folder)):
                if not command.output:
                    continue
                shown = "\n".join(command.output)
                kept = "\n" * (len(shown) - len(shown.rstrip("\n")))
                before = f"$ {command.line}\n{shown}"
                now = "\n".join(excerpt(found, command.output)).strip("\n")
                head, _, text = text.partition(before)
                renewed += f"{head}$ {command.line}\n{now}{kept}"
    document.write_text(renewed + text, "utf-8")


if __name__ == "__main__":
    for page in [Path(name).resolve() for name in sys.argv[1:]] or SHOWN:
        renew(page)
