"""The names of nodes, and their natural order.

A node is a member of the coalition, such as ``hospital-2``. Its name is part of every statement
that it signs. Names consist of lower-case ASCII letters, digits and hyphens.
"""

import re
from functools import lru_cache
from typing import Final, NewType

from ..errors import IdentityError

NodeId = NewType("NodeId", str)

NODE_ID_SIZE_MAX: Final = 64
"""The longest name of a node, in characters."""

_CACHED_NAMES_MAX: Final = 4096
"""The number of names whose sort keys are cached."""

_DIGITS: Final = re.compile(r"([0-9]+)")
_NODE_ID: Final = re.compile(rf"[a-z][a-z0-9-]{{0,{NODE_ID_SIZE_MAX - 1}}}")


def node_id(text: str) -> NodeId:
    """Return a text as the name of a node.

    Raises:
        IdentityError: The text is not a lower-case letter and up to 63 letters, digits and hyphens.
    """
    if _NODE_ID.fullmatch(text) is None:
        raise IdentityError(
            f"expected the name of a node: a lower-case letter, then up to {NODE_ID_SIZE_MAX - 1} "
            f"lower-case letters, digits and hyphens; found {text[: 2 * NODE_ID_SIZE_MAX]!r}"
        )
    return NodeId(text)


@lru_cache(maxsize=_CACHED_NAMES_MAX)
def natural_sort_key(name: str) -> tuple[tuple[tuple[int, str], ...], str]:
    """Return the sort key of names for readers: hospital-2 before hospital-10.

    Runs of digits are compared as numbers, and the rest as text; ties, such as h1 and h01, are
    broken as text. Records and encodings sort by bytes instead.
    """
    key = []
    for index, piece in enumerate(_DIGITS.split(name)):
        if index % 2:  # every other piece is a number, and the longer of two numbers is the larger
            digits = piece.lstrip("0")
            key.append((len(digits), digits))
        else:
            key.append((0, piece))
    return tuple(key), name
