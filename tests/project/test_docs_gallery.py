"""The gallery and the command reference are complete. test_docs_readme.py finds stale pages."""

import re

import pytest
import typer.main

from docs.generators.figures import GALLERY_STUDIES, draw_gallery
from tclearn.cli.app import app
from tests.support.places import ROOT

DOCS = ROOT / "docs"
GALLERY = (DOCS / "gallery.md").read_text("utf-8")


@pytest.mark.parametrize(
    "pattern", ["scenarios/*.yaml", "scenarios/studies/*.yaml", "examples/*.*", "docs/*/*.ipynb"]
)
def test_the_gallery_lists_every_file_once(pattern):
    links = [(DOCS / path).resolve() for path in re.findall(r"\]\(([^)#]+)\)", GALLERY)]
    files = list(ROOT.glob(pattern))
    assert files
    assert [file.name for file in files if links.count(file.resolve()) != 1] == []


def test_every_entry_of_the_gallery_has_a_description():
    assert re.findall(r"^\| \[(.+?)\].*\| +\|$", GALLERY, re.MULTILINE) == []


@pytest.mark.slow
def test_the_pictures_of_the_gallery_are_drawn_by_their_script(tmp_path):
    draw_gallery(tmp_path)
    committed = DOCS / "figures" / "gallery"
    shown = set(re.findall(r"figures/gallery/(.+)\)", GALLERY))
    assert shown == {file.name for file in tmp_path.iterdir()}
    assert shown == {file.name for file in committed.iterdir()}
    # The other pictures come from training, which may round differently on another processor.
    for file in (f"{name}.svg" for name in GALLERY_STUDIES):
        drawn = (tmp_path / file).read_text("utf-8")
        assert drawn == (committed / file).read_text("utf-8"), "run make docs"


def walk(command, path):
    """Yield a command and all its subcommands, each with the words that invoke it."""
    yield path, command
    for name, subcommand in getattr(command, "commands", {}).items():
        yield from walk(subcommand, f"{path} {name}")


def test_the_command_reference_has_every_command_and_option():
    page = (DOCS / "reference" / "commands.md").read_text("utf-8")
    sections = {part.partition("\n")[0]: part for part in re.split(r"(?m)^#+ ", page)}
    sections["tclearn"] = sections["Commands"]
    for path, command in walk(typer.main.get_command(app), "tclearn"):
        visible = (each for each in command.params if not each.hidden)
        flags = {flag for each in visible for flag in each.opts if flag.startswith("--")}
        assert flags <= set(re.findall(r"--[\w-]+", sections[path])), path
