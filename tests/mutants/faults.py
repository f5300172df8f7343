"""Finds the places of a module where a check can be broken, and compiles a switch into each.

guard    an `if` without `else` that raises, returns, continues or yields is never taken
call     a statement that calls a function to check, verify or require something is skipped
bound    `<` and `<=` are exchanged, or `>` and `>=`
swap     `and` and `or` are exchanged

Code that runs on import is not broken, because a fault is switched on later.
"""

import ast
import re
from collections import defaultdict
from dataclasses import dataclass
from importlib.machinery import SourceFileLoader
from pathlib import Path
from unittest.mock import patch

_SHIFTED = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}
_SWAPPED = {ast.And: ast.Or, ast.Or: ast.And}
_SWITCHES = "__switches__"
"""The global by which a changed module finds its `Switches`."""


@dataclass(frozen=True)
class Fault:
    path: Path
    line: int
    kind: str
    position: int
    """The index of the changed node in `ast.walk`."""
    link: int
    """Which operator of a chained comparison is shifted."""
    code: str
    """The condition or call, without the fault."""

    def __str__(self):
        return f"{self.path.as_posix()}:{self.line} {self.kind} `{self.code}`"


def list_faults(path):
    """All faults that can be planted in a file."""
    return [
        Fault(path, node.lineno, kind, position=position, link=link, code=ast.unparse(shown))
        for position, node in enumerate(ast.walk(ast.parse(path.read_bytes())))
        for kind, link, shown in _list_changes(node)
    ]


def _list_changes(node):
    match node:
        case ast.If(
            body=[*_, ast.Raise() | ast.Return() | ast.Continue() | ast.Expr(ast.Yield())],
            orelse=[],
        ):
            yield "guard", 0, node.test
        case ast.Expr(ast.Call(called)) if re.search("check|verify|require", ast.unparse(called)):
            yield "call", 0, node
        case ast.Compare(left, operators, others):
            operands = [left, *others]
            for link, operator in enumerate(operators):
                if type(operator) in _SHIFTED:
                    yield "bound", link, ast.Compare(operands[link], [operator], [others[link]])
        case ast.BoolOp():
            yield "swap", 0, node


class Switches:
    """Turns one fault on, and notes which others could have changed what ran.

    A fault is known by its index in `faults`.
    """

    def __init__(self, faults):
        self.faults = faults
        self.planted = None
        """The fault that is on."""
        self.reached = set()
        """Guards that were taken, bounds that were met exactly, and other places that ran."""
        self._left_operands = {}

    def installed(self):
        """A context in which modules get their switches on import. No file is written."""
        by_path = defaultdict(dict)
        for number, fault in enumerate(self.faults):
            by_path[fault.path.resolve()][number] = fault
        exec_unchanged = SourceFileLoader.exec_module

        def exec_module(loader, module):
            path = Path(loader.path).resolve()
            if path not in by_path:
                exec_unchanged(loader, module)
                return
            tree = ast.parse(path.read_bytes())
            tree = ast.fix_missing_locations(_AddSwitches(tree, by_path[path]).visit(tree))
            setattr(module, _SWITCHES, self)
            exec(compile(tree, loader.path, "exec"), vars(module))  # noqa: S102 (an import)

        return patch.object(SourceFileLoader, "exec_module", exec_module)

    # The changed modules call the methods below.

    def is_off(self, number):
        return number != self.planted

    def reach(self, number):
        """Note that a fault would act now, and return whether it is off."""
        self.reached.add(number)
        return self.is_off(number)

    def keep_left(self, number, left):
        self._left_operands[number] = left
        return left

    def note_tie(self, number, right):
        is_tie = self._left_operands[number] == right
        if not isinstance(is_tie, bool):  # an array
            is_tie = is_tie.any()
        if is_tie:
            self.reached.add(number)
        return right


class _AddSwitches(ast.NodeTransformer):
    def __init__(self, tree, faults):
        nodes = list(ast.walk(tree))
        self._by_node = defaultdict(dict)
        for number, fault in faults.items():
            self._by_node[nodes[fault.position]][number] = fault

    def visit(self, node):
        switched = self.generic_visit(node)
        for number, fault in self._by_node[node].items():
            match fault.kind:
                case "guard":
                    node.test = ast.BoolOp(ast.And(), [node.test, _ask("reach", number)])
                case "call":
                    switched = ast.If(_ask("reach", number), [node], [])
                case "swap":
                    faulty = ast.BoolOp(_SWAPPED[type(node.op)](), node.values)
                    switched = ast.IfExp(_ask("reach", number), node, faulty)
                case "bound":
                    faulty = _shift(node, fault.link)
                    _watch_for_tie(node, fault.link, number)
                    switched = ast.IfExp(_ask("is_off", number), switched, faulty)
        return ast.copy_location(switched, node)


def _shift(comparison, link):
    operators = list(comparison.ops)
    operators[link] = _SHIFTED[type(operators[link])]()
    return ast.Compare(comparison.left, operators, comparison.comparators)


def _watch_for_tie(comparison, link, number):
    operands = [comparison.left, *comparison.comparators]
    operands[link] = _ask("keep_left", number, operands[link])
    operands[link + 1] = _ask("note_tie", number, operands[link + 1])
    comparison.left, *comparison.comparators = operands


def _ask(method, number, *arguments):
    function = ast.Attribute(ast.Name(_SWITCHES, ast.Load()), method, ast.Load())
    return ast.Call(function, [ast.Constant(number), *arguments], [])
