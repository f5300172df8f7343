"""Lines and tables in a terminal, in Markdown and in HTML: text always stays text."""

from io import StringIO

import pytest
from rich.console import Console

from tclearn.formatting.markdown import markdown
from tclearn.formatting.markup import html
from tclearn.formatting.parts import Facts, Table, bad
from tclearn.formatting.terminal import plain, write

ODD = "[red]<b>:smile:|*\x1b[2J"
PARTS = [ODD, (bad(ODD), "x"), Facts([("x", ODD)]), Table([ODD, "x"], []), Table("ab", [[ODD, ""]])]


@pytest.mark.parametrize("part", PARTS, ids=["line", "span", "fact", "heading", "cell"])
def test_text_is_never_markup(part):
    assert r"[red]<b>:smile:|*\x1b[2J" in plain([part])
    assert "[red]&lt;b&gt;:smile:|*" in html(part)
    assert r"\[red\]\<b\>:smile:\|\*" in markdown(part)


@pytest.mark.parametrize("width", [20, 50, 80])
def test_a_narrow_table_wraps_prose_and_cuts_no_name(width):
    row = ["hospital-12.twin", "c5ec1a3654641cdf", "word " * 30]
    console = Console(file=StringIO(), width=width, soft_wrap=True)
    write(console, Table(["replica", "head", "reason"], [row]))
    text = console.file.getvalue()
    assert text.split()[3:] == " ".join(row).split()
    assert max(map(len, text.splitlines())) <= max(width, 44)
