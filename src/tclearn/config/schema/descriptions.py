"""Describes the keys of a JSON Schema by the docstrings of a section's fields.

pydantic's ``use_attribute_docstrings`` parses the source of every section when it is imported,
which each command would pay for. Here the source is read only when a schema is generated.
"""

import ast
import inspect
from collections import ChainMap
from functools import cache
from itertools import pairwise
from textwrap import dedent
from typing import Any

from pydantic import BaseModel


def describe(section: type[BaseModel], properties: dict[str, Any]) -> None:
    """Give each of a section's keys without a description the docstring of its field."""
    docstrings = ChainMap(*map(_docstrings, section.__mro__))
    for name, field in section.model_fields.items():
        if name in docstrings and (key := field.alias or name) in properties:
            properties[key].setdefault("description", docstrings[name])


@cache
def _docstrings(section: type) -> dict[str, str]:
    """The docstrings of the fields that a class itself declares."""
    docstrings: dict[str, str] = {}
    if issubclass(section, BaseModel) and section is not BaseModel:
        (definition,) = ast.parse(dedent(inspect.getsource(section))).body
        for pair in pairwise(ast.iter_child_nodes(definition)):
            match pair:
                case ast.AnnAssign(target=ast.Name(id=name)), ast.Expr(ast.Constant(str(text))):
                    docstrings[name] = inspect.cleandoc(text)
                case _:
                    pass
    return docstrings
