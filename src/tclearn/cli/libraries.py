"""Libraries that are installed and cannot be loaded: for want of a shared library, for example.

That is a fault of the installation, not of the program and not of a ledger. Uses the standard
library alone.
"""

import gc
import json
import os
import subprocess
import sys
import traceback
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from types import MappingProxyType
from typing import Final

MODULES: Final[Mapping[str, str]] = MappingProxyType(
    {
        "chardet": "chardet",
        "cryptography": "cryptography.hazmat.primitives.asymmetric.mldsa",
        "distributed": "distributed",
        "dp-accounting": "dp_accounting.pld",
        "networkx": "networkx",
        "nibabel": "nibabel",
        "numpy": "numpy",
        "ortools": "ortools.sat.python.cp_model",
        "pandas": "pandas",
        "onnx": "onnx",
        "openpyxl": "openpyxl",
        "onnxruntime": "onnxruntime",
        "onnxscript": "onnxscript",
        "pillow": "PIL.Image",
        "pyarrow": "pyarrow.parquet",
        "pydantic": "pydantic",
        "pynacl": "nacl.bindings",
        "pyreadstat": "pyreadstat",
        "python-sat": "pysat.solvers",
        "rich": "rich.console",
        "ruamel-yaml": "ruamel.yaml",
        "safetensors": "safetensors",
        "scipy": "scipy.stats",
        "simpy": "simpy",
        "tenseal": "tenseal",
        "threadpoolctl": "threadpoolctl",
        "torch": "torch",
        "typer": "typer",
        "typing-extensions": "typing_extensions",
        "vl-convert-python": "vl_convert",
        "xlrd": "xlrd",
        "zstandard": "zstandard",
    }
)
"""What is loaded of each package that tclearn or a part of it needs, its compiled part included.
liboqs-python is left out: it would build liboqs where that is missing; `crypto.keys.providers`
looks after it."""

REASON_MAX: Final = 200
"""Characters of a library's own words that are shown."""

_WITH_TORCH: Final = frozenset({"torch", "onnx", "onnxscript"})
"""About half of the loading time. More processes would load shared dependencies repeatedly."""

_MARK: Final = "tclearn: "
"""Stands before our lines; libraries print what they like."""


def explain_import_failure(error: BaseException) -> str | None:
    """Say which library could not be loaded, if that is what went wrong.

    An exception comes out of an import where a module of somebody else is the last to have begun.
    """
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    names = [str(frame.f_globals.get("__name__", "")).partition(".")[0] for frame in frames]
    own = max((index for index, name in enumerate(names) if name == "tclearn"), default=-1)
    loading = [
        name
        for name, frame in zip(names[own + 1 :], frames[own + 1 :], strict=True)
        if frame.f_code.co_name == "<module>" and not frame.f_code.co_filename.startswith("<")
    ]
    if isinstance(error, ImportError) and error.name is not None and not loading:
        loading = [error.name.partition(".")[0]]
    if not loading or loading[-1] == "tclearn":
        return None
    return f"{loading[-1]} cannot be loaded: {_reason(error)}"


def find_import_failures(modules: Sequence[str]) -> dict[str, str]:
    """Load modules in two parallel processes; return the reason for each that fails."""
    groups = (
        [name for name in modules if name in _WITH_TORCH],
        [name for name in modules if name not in _WITH_TORCH],
    )
    with ThreadPoolExecutor() as pool:
        first, second = pool.map(_try_imports, groups)
    return dict(sorted((first | second).items()))


def _try_imports(modules: Sequence[str]) -> dict[str, str]:
    """Load modules in a child process, and the remaining ones in a new child if it crashes."""
    errors: dict[str, str] = {}
    left = list(modules)
    while left:
        # Without -P, a file of the working directory could stand in for a library.
        words = [sys.executable, "-P", "-m", __name__, *left]
        done = subprocess.run(  # noqa: S603 (this module)
            words, capture_output=True, encoding="utf-8", errors="replace", check=False
        )
        lines = [line.partition(_MARK)[2] for line in done.stdout.splitlines()]
        reports = [json.loads(line) for line in lines if line]
        errors |= {name: reason for name, reason in reports if reason}
        left = left[len(reports) :]
        if left:
            errors[left.pop(0)] = f"its process ended with status {done.returncode}"
    return errors


def _reason(error: BaseException) -> str:
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return (lines[0] if lines else type(error).__name__)[:REASON_MAX]


def _load(names: Sequence[str]) -> None:
    """Load modules and say of each, on a line, why it cannot be."""
    for name in names:
        reason = ""
        try:
            import_module(name)
        except Exception as error:
            reason = _reason(error)
        print(_MARK + json.dumps([name, reason]), flush=True)  # noqa: T201 (to the process that asked)


if __name__ == "__main__":
    gc.disable()
    _load(sys.argv[1:])
    os._exit(0)  # every line is flushed, and unloading the libraries takes long
