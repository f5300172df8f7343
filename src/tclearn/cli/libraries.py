"""Detects installed libraries that fail to import, for example because a shared library is missing.

Such a failure is an installation problem, and must not be reported as a bug or an invalid ledger.
This module uses only the standard library.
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
        "vl-convert-python": "vl_convert",
        "xlrd": "xlrd",
    }
)
"""The module to import to test each dependency, chosen so that its compiled code loads too.

liboqs-python is left out, because importing it would build liboqs if that is missing.
`crypto.keys.providers` checks it instead.
"""

REASON_MAX: Final = 200
"""The maximum number of characters shown of a library's error message."""

_WITH_TORCH: Final = frozenset({"torch", "onnx", "onnxscript"})
"""The modules imported in the same process as torch; they take about half of the total time.

More than two processes would load shared dependencies repeatedly.
"""

_RESULT_PREFIX: Final = "tclearn: "
"""The prefix that distinguishes the child process's results from what libraries print."""


def explain_import_failure(error: BaseException) -> str | None:
    """Return a message naming the library that failed to load, or None for any other error.

    An error counts as an import failure if the traceback shows a third-party module being imported
    after tclearn's last frame, or if it is an `ImportError` for such a module.
    """
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    names = [str(frame.f_globals.get("__name__", "")).partition(".")[0] for frame in frames]
    last_tclearn_frame = max(
        (index for index, name in enumerate(names) if name == "tclearn"), default=-1
    )
    loading = [
        name
        for name, frame in zip(
            names[last_tclearn_frame + 1 :], frames[last_tclearn_frame + 1 :], strict=True
        )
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
    remaining = list(modules)
    while remaining:
        # Without -P, a file of the working directory could stand in for a library.
        command = [sys.executable, "-P", "-m", __name__, *remaining]
        process = subprocess.run(  # noqa: S603 (this module)
            command, capture_output=True, encoding="utf-8", errors="replace", check=False
        )
        lines = [line.partition(_RESULT_PREFIX)[2] for line in process.stdout.splitlines()]
        reports = [json.loads(line) for line in lines if line]
        errors |= {name: reason for name, reason in reports if reason}
        remaining = remaining[len(reports) :]
        if remaining:
            errors[remaining.pop(0)] = f"its process ended with status {process.returncode}"
    return errors


def _reason(error: BaseException) -> str:
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return (lines[0] if lines else type(error).__name__)[:REASON_MAX]


def _load(names: Sequence[str]) -> None:
    """Import each module, and print a line with its name and its error, if any."""
    for name in names:
        reason = ""
        try:
            import_module(name)
        except Exception as error:
            reason = _reason(error)
        print(_RESULT_PREFIX + json.dumps([name, reason]), flush=True)  # noqa: T201 (read by the parent process)


if __name__ == "__main__":
    gc.disable()
    _load(sys.argv[1:])
    os._exit(0)  # every line is flushed, and unloading the libraries takes long
