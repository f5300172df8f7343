"""The versions on which a result depends; a worker must have those of its coordinator."""

from collections.abc import Mapping

from tclearn.config.provenance import environment, sources

from .engine import EngineError


def describe_versions(*, learning: bool) -> dict[str, str]:
    """Return this process's versions of libraries, kernels and sources; `learning` loads torch."""
    return {**environment(learning=learning), "sources": sources().hex()[:16]}


def check_versions(who: str, theirs: Mapping[str, str], ours: Mapping[str, str]) -> None:
    """Check that a worker has our versions, and so computes identical results.

    Raises:
        EngineError: One of its versions differs.
    """
    # Another release also has other sources, but its version says more.
    for name in sorted(ours, key=lambda name: (name != "tclearn", name)):
        if theirs.get(name) != ours[name]:
            raise EngineError(
                f"{who} has {name} {theirs.get(name, 'missing')}, and this is {ours[name]}; "
                "identical results need the same versions everywhere, so install them there"
            )
