"""Every released ledger format, described by its differences from the current one.

Each record states its format number. Codecs and rules implement the current format, and a `Format`
contains the differences of an older one. A new format therefore needs one module, which describes
its predecessor in the new terms.

    v1   tclearn 0.1.0, commit 3c210e3
    v4   tclearn 0.1.0, commit a3abdcc
    v5   tclearn 0.2.0, commit 2fae1ed4
    v6   tclearn 0.3.0, commit 76695823
    v7   tclearn 0.4.0, commit 6faf8ad3
    v8   tclearn 0.5.0, commit ed90b2c8
    v9   tclearn 0.6.0, commit b7dd51da
    v10  tclearn 0.7.0, commit ceaaec87
    v11  tclearn 0.17.0, commit ebe310b98
    v12  tclearn 0.18.0

Formats 2 and 3 were never released. Source: docs/spec/ledger-format.md, versions.
"""

from collections.abc import Mapping
from typing import Any

from ...codes import Code
from ...errors import Violation
from .format import Format
from .v1 import FORMAT_1
from .v4 import FORMAT_4
from .v5 import FORMAT_5, RELEASE_MARK
from .v6 import FORMAT_6
from .v7 import FORMAT_7
from .v8 import FORMAT_8
from .v9 import FORMAT_9
from .v10 import FORMAT_10
from .v11 import FORMAT_11
from .v12 import FORMAT_12

CURRENT = FORMAT_12
"""The format that is written."""
FORMATS: Mapping[int, Format] = {
    version.number: version
    for version in (
        FORMAT_1,
        FORMAT_4,
        FORMAT_5,
        FORMAT_6,
        FORMAT_7,
        FORMAT_8,
        FORMAT_9,
        FORMAT_10,
        FORMAT_11,
        FORMAT_12,
    )
}
"""The formats that are read, by number."""

OTHER_DRAFT = "a draft, written by an unreleased version of tclearn"
"""The description of a draft ledger, which only the commit that wrote it can audit."""


def detect_format(core: Mapping[str, Any], writer: str | None = None) -> Format:
    """The format of a record.

    Args:
        core: The map of its core, as it was decoded.
        writer: The version of tclearn that its seal names.

    Raises:
        Violation: ``BAD_VERSION``: no release up to this one wrote such a record. The message names
            the tclearn to install, if the record does.
    """
    number = core.get("version", CURRENT.number)  # without one, the codec reports the error
    if type(number) is int and number in FORMATS:
        return FORMATS[number]
    supported = ", ".join(map(str, FORMATS))
    expected = f"a ledger of format {supported}, which this tclearn reads"
    raise Violation(Code.BAD_VERSION, expected, _describe_writer(number, writer))


def is_released(unreleased: str | None) -> bool:
    """Whether this value of `Genesis.unreleased` stands for a released, auditable format."""
    return unreleased in (None, RELEASE_MARK)


def check_draft(core: Any) -> None:
    """Raise a version error if a genesis that failed to decode is of an unreleased format.

    Raises:
        Violation: ``BAD_VERSION``.
    """
    body = core.get("body") if type(core) is dict else None
    if type(body) is dict and not is_released(body.get("unreleased")):
        raise Violation(Code.BAD_VERSION, "a released format", OTHER_DRAFT)


def _describe_writer(number: object, writer: str | None) -> str:
    """The version that wrote a record of an unknown format, as far as it is known."""
    if type(number) is not int:
        return f"version {number!r}"[:80]
    if 0 < number < CURRENT.number:
        return f"format {number}, written by an unreleased version of tclearn"
    advice = "a newer tclearn" if writer is None else f"tclearn {writer} or a later one"
    return f"format {number}: get {advice}"


def find_writer(seal: Any) -> str | None:
    """Read from a decoded genesis seal which tclearn wrote it; later formats keep it there."""
    value = seal
    for name in ("launch", "environment", "tclearn"):
        value = value.get(name) if type(value) is dict else None
    if type(value) is str and value.isprintable():
        return value[:40]
    return None
