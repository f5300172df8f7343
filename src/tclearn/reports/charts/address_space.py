"""Whether this process has the address space that vl-convert needs to draw."""

from typing import Final

from tclearn import system

ADDRESS_SPACE_MIN: Final = 80 * 2**30
"""The address space that drawing needs, in bytes.

The JavaScript engine reserves 64 GiB, and aborts the process if it cannot.
"""


def explain_address_limit() -> str | None:
    """Say why no chart can be drawn under this process's `ulimit -v`; None if one can."""
    limit = system.address_space_limit()
    if limit is None or limit >= ADDRESS_SPACE_MIN:
        return None
    return (
        f"charts need {ADDRESS_SPACE_MIN // 2**30} GiB of address space, though little memory, and "
        f"ulimit -v allows {limit / 2**30:.1f} GiB; raise that limit, or draw on another machine"
    )
