"""The section of a run's report on encrypted screening."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from typing import Final

from tclearn.formatting.parts import Table
from tclearn.formatting.shell import quote_word
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.screening.result import Screening

from ..page.parts import Absent, PageSection, Part

_WORDS: Final = (
    "After the run, the model screened patients of the test set T. Record and model were "
    "encrypted under each patient's own key, and a cloud computed the scores."
)
_ROWS: Final[Mapping[str, str]] = {
    "patients": "patients screened",
    "same_class": "classified as in plaintext",
    "same_as_learned": "classified as by the trained model",
    "auc_learned": "AUC of the trained model",
    "auc_encrypted": "AUC encrypted",
    "worst_error": "largest error of a score",
    "patient_ms": "patient encrypts and decrypts, ms",
    "researcher_ms": "researcher encrypts the model, ms",
    "cloud_ms": "cloud computes, ms",
    "keys_ms": "keys, once per patient, ms",
    "key_bytes": "keys, once per patient, bytes",
    "record_bytes": "a record, bytes",
    "model_bytes": "a model, bytes",
    "score_bytes": "a score, bytes",
}
"""The label of each result and cost of a screening, by the name of its field."""
_ITEMS: Final = ("record", "model", "score")


def screening_section(run: RunResult) -> Iterator[PageSection]:
    """Yield the section of a run whose scenario has a screening."""
    if run.scenario.screening is None:
        return
    screening = run.facts.screening
    parts: tuple[Part, ...] = (Absent("The screening", f"the run is {run.status}"),)
    if screening is not None:
        parts = (_tabulate_results(screening), _tabulate_visibility(screening))
    command = f"tclearn screen {quote_word(str(run.path))}"
    yield PageSection(
        key="screening",
        title="Screening under encryption",
        words=_WORDS,
        parts=parts,
        command=command,
    )


def _tabulate_results(screening: Screening) -> Table:
    figures = asdict(screening) | asdict(screening.costs)
    rows = tuple((words, _number(figures[name])) for name, words in _ROWS.items())
    return Table(("", "value"), rows, key="screening", title="Results and costs")


def _tabulate_visibility(screening: Screening) -> Table:
    rows = tuple(
        (role, *("yes" if name in what else "no" for name in _ITEMS))
        for role, what in screening.sees.items()
    )
    about = "Tested for one patient, with all data that each role created or received."
    return Table(
        ("role", *_ITEMS), rows, key="screening-sees", title="Who can read what", about=about
    )


def _number(value: object) -> str:
    if value is None:
        return "-"
    return f"{value:,.4g}" if isinstance(value, float) else str(value)
