"""Reads JSON strictly: a size, a depth, no key twice, no NaN; each fault is one sentence."""

import json
from pathlib import Path
from typing import Any, Final, Never

from ..errors import shown
from ..scenario.document import read_file
from .errors import TrustError

FILE_SIZE_MAX: Final = 16 * 2**20
"""The largest file, in bytes."""


def read_json(path: Path) -> Any:
    """Read JSON strictly: limited size and depth, no duplicate keys, no NaN.

    Raises:
        ScenarioError: The file cannot be read, or (as a `TrustError`) is not strict JSON.
    """
    text = read_file(path, str(path), FILE_SIZE_MAX)
    try:
        return json.loads(text, object_pairs_hook=_once, parse_constant=_refused)
    except json.JSONDecodeError as error:
        place = f"{path}:{error.lineno}:{error.colno}"
        raise TrustError(f"{place}: expected JSON; {_cause(error)}") from None
    except RecursionError:
        raise TrustError(f"{path}: expected less deeply nested lists and objects") from None
    except _KeyTwiceError as error:
        raise TrustError(f"{path}: expected each key once, found {error} twice") from None
    except ValueError as error:  # NaN, or a number of too many digits
        raise TrustError(f"{path}: expected plain numbers; {error}") from None


def _cause(error: json.JSONDecodeError) -> str:
    before, rest = error.doc[: error.pos].rstrip(), error.doc[error.pos :]
    if rest.startswith(("//", "/*", "#", "```")):
        return "remove the comment or code fence"
    if before.endswith(",") and rest.startswith(("]", "}")):
        return "remove the comma before this bracket"
    return error.msg if error.doc.strip() else "the file is empty"


class _KeyTwiceError(Exception):
    """An object has a duplicate key."""


def _once(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) < len(pairs):
        seen: set[str] = set()
        for key, _ in pairs:
            if key in seen:
                raise _KeyTwiceError(f"'{shown(key)}'")
            seen.add(key)
    return found


def _refused(text: str) -> Never:
    raise ValueError(f"found {text}")
