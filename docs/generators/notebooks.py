"""Run the notebooks, and store them with their outputs, so that they can be read without Jupyter.

    python -m docs.generators.notebooks [NOTEBOOK ...]

All of them take about a minute.
"""

import os
import sys
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import nbformat
from nbclient import NotebookClient

NOTEBOOKS: Final = Path(__file__).parents[1] / "notebooks"
CELL_TIME_MAX_S: Final = 300


def execute(file: Path, folder: Path, environment: Mapping[str, str]) -> nbformat.NotebookNode:
    """Return a notebook after running it with this Python; it writes only into `folder`."""
    places = {f"JUPYTER_{each}_DIR": str(folder / each) for each in ("CONFIG", "RUNTIME", "DATA")}
    places |= {"IPYTHONDIR": str(folder / "ipython"), "TMPDIR": str(folder)}
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    client = NotebookClient(
        nbformat.read(file, as_version=4),  # type: ignore[no-untyped-call]  # nbformat has no types
        timeout=CELL_TIME_MAX_S,
        record_timing=False,
        resources={"metadata": {"path": folder}},
    )
    return client.execute(env={**environment, **places, "PATH": path})


def renew(file: Path) -> None:
    """Replace the stored outputs of a notebook with those of a new run."""
    with TemporaryDirectory() as folder:
        notebook = execute(file, Path(folder), os.environ)
    nbformat.write(notebook, file)  # type: ignore[no-untyped-call]  # nbformat has no types


if __name__ == "__main__":
    for each in [Path(name) for name in sys.argv[1:]] or sorted(NOTEBOOKS.glob("*.ipynb")):
        renew(each)
