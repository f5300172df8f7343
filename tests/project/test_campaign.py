"""`make campaign` runs the tests with the marker `campaign`, so each test that scales needs it."""

import ast

import pytest

from tests.support.places import ROOT

SIZES = frozenset({"CAMPAIGN", "fuzzed", "limit_attacks", "stride", "thinned", "tries"})
"""The names in `tests/support` that do more in a campaign."""
MARKER = "pytest.mark.campaign"


def find_used_names(statement):
    """Arguments and the strings in `usefixtures` count too, because they name fixtures."""
    names = set()
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name) | ast.arg(arg=name):
                names.add(name)
            case ast.Call(func=ast.Attribute(attr="usefixtures"), args=fixtures):
                names.update(map(ast.literal_eval, fixtures))
    return names


def find_defined_names(statement):
    match statement:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
            return {name}
        case ast.Assign(targets=[target]) | ast.AnnAssign(target=target):
            return find_used_names(target)
    return set()


def find_unmarked_tests(source):
    """The tests of a module that lack the marker, but depend on a size, however indirectly."""
    statements = ast.parse(source).body
    uses = {name: find_used_names(node) for node in statements for name in find_defined_names(node)}
    scaling = set(SIZES)
    while dependents := {name for name in uses.keys() - scaling if uses[name] & scaling}:
        scaling |= dependents
    return [
        node.name
        for node in statements
        if isinstance(node, ast.FunctionDef)
        and node.name.startswith("test_")
        and node.name in scaling
        and MARKER not in map(ast.unparse, node.decorator_list)
    ]


def test_a_size_is_followed_through_constants_and_fixtures():
    lines = [
        "def test_long(runs): ...",
        "def test_short(): ...",
        "@pytest.mark.usefixtures('runs')",
        "def test_decorated(): ...",
        f"@{MARKER}",
        "def test_marked(runs): ...",
        "def runs(): return range(COUNT)",
        "COUNT = tries(1, 9)",
    ]
    assert find_unmarked_tests("\n".join(lines)) == ["test_long", "test_decorated"]


@pytest.mark.slow
def test_every_test_that_scales_has_the_marker():
    unmarked = []
    for path in ROOT.glob("tests/**/test_*.py"):
        source = path.read_text("utf-8")
        if any(size in source for size in SIZES):
            unmarked += [f"{path.name}::{name}" for name in find_unmarked_tests(source)]
    assert unmarked == []
