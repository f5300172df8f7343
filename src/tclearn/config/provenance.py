"""The environment that determines a result's bytes: sources, libraries and processor.

Equal environments give equal results. Different ones may not, which is no error. The environment is
stored with each run, and is part of a study's identity.
"""

import os
import platform
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.metadata import version
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.version import __version__

PACKAGES: Final = (
    "analysis",
    "api",
    "cli",
    "cli_toolkit",
    "config",
    "consensus",
    "crypto",
    "datasets",
    "demonstrations",
    "fl",
    "formatting",
    "ledger",
    "loading",
    "osutil",
    "reports",
    "simulation",
    "studies",
)
"""The packages whose modules `sources` covers."""
MODULES: Final = ("system.py", "text.py")
"""The modules outside these packages that `sources` covers."""

_ROOT: Final = Path(__file__).parents[1]
_DISTRIBUTIONS: Final = ("networkx", "numpy", "scipy", "simpy")


@dataclass(frozen=True, slots=True)
class Provenance:
    """The environment and sources that produced a run."""

    environment: Mapping[str, str]
    """Versions and kernels by name: see `environment`."""
    sources: Digest
    """The digest of tclearn's sources: see `sources`."""


def provenance() -> Provenance:
    """The provenance of runs in this process."""
    return Provenance(environment(), sources())


@cache
def environment(*, learning: bool = True) -> Mapping[str, str]:
    """Return the library versions and CPU kernels that results depend on.

    torch is loaded only if `learning` is true.
    """
    python = ".".join(platform.python_version_tuple()[:2])
    versions = {"tclearn": __version__, **{name: version(name) for name in _DISTRIBUTIONS}}
    versions |= {"python": python, "machine": platform.machine()}
    if learning:
        from tclearn.fl.training.arithmetic import describe_arithmetic

        versions |= {"torch": version("torch"), **describe_arithmetic()}
    return versions


@cache
def sources() -> Digest:
    """Digest of the modules of tclearn: the path and content of each."""
    return digest_of_modules(_modules())


def digest_of_modules(modules: Iterable[tuple[str, Digest]]) -> Digest:
    """Digest of modules, each given by its path and its SHA-256."""
    return digest("tclearn/sources/v1", [list(module) for module in sorted(modules)])


def _modules() -> Iterator[tuple[str, Digest]]:
    for module in MODULES:
        yield module, sha256((_ROOT / module).read_bytes())
    for package in PACKAGES:
        for folder, _, files in os.walk(_ROOT / package):
            place = Path(folder)
            within = place.relative_to(_ROOT).as_posix()
            for name in files:
                if name.endswith(".py"):
                    yield f"{within}/{name}", sha256((place / name).read_bytes())
