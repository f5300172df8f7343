"""Generates the listing of a study's folder, in a page that is otherwise written by hand."""

import re
from pathlib import PurePath

from tclearn.studies.storage.store import CONTENTS

_LISTING = re.compile(r"(?<=^studies/two-thirds/\n)(?:  .*\n)+", re.MULTILINE)


def fill(page: str) -> str:
    """Return the page with the current listing."""
    lines = (
        f"  {name if PurePath(name).suffix else f'{name}/':14}{description}\n"
        for name, description in CONTENTS.items()
    )
    filled, count = _LISTING.subn("".join(lines), page)
    if count != 1:
        raise ValueError(f"expected one listing of a study's folder, found {count}")
    return filled
