"""Encrypted screening with the model of a run, or with one trained on a cohort's volunteers.

A run's model classifies patients with the cut-off that the run stored. A model without a stored
cut-off, such as one trained on a cohort, uses the probability 0.5. The table of OASIS-2 is
available from https://sites.wustl.edu/oasisbrains/.
"""

from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, Literal

from tclearn.config.errors import ScenarioError
from tclearn.config.rng import stream
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.osutil.files import write_patient_file
from tclearn.simulation.runs.reading.chain import open_chain
from tclearn.simulation.runs.reading.cohort import split_as_recorded
from tclearn.simulation.runs.reading.models import recorded_cut_off, recorded_model
from tclearn.simulation.runs.reading.scenario_check import check_committed
from tclearn.simulation.runs.stored.recorded import locate_run_data, read_run_scenario
from tclearn.simulation.screening.result import Screening
from tclearn.simulation.screening.trial import sample_rows, screen_cohort, screen_test_set

from .people import joined_table, read_cohort, split_screening_cohort
from .years import TRAINING, run_vault_trial

KINDS: Final[Mapping[str, tuple[int, ...]]] = {"logistic": (), "mlp": (16,)}
"""The models that are trained here, by their hidden units."""


AGREE: Final = 0.5
"""The share of the people who did not volunteer at first that agree to join a study later."""


def screen_run(run: Path, count: int, advance: Callable[[], None]) -> tuple[str, Screening]:
    """Screen the test set of a run with its accepted model, at that model's stored cut-off."""
    pin()
    scenario, reference = read_run_scenario(run), open_chain(run)
    source = recorded_model(reference)
    check_committed(reference, scenario)
    with_files = locate_run_data(scenario, run, None)
    if with_files is None:
        raise ScenarioError(
            f"the data of {run} are missing or changed; restore them to their original path"
        )
    cohort = split_as_recorded(with_files, source.chain.genesis)
    cut_off = recorded_cut_off(reference)
    screening = screen_test_set(cohort, source.file, cut_off, count, scenario.seed, advance)
    return scenario.name, screening


def train_and_screen(
    *,
    cohort: str,
    model: str,
    count: int,
    seed: int,
    joined: Path | None,
    advance: Callable[[], None],
) -> tuple[str, Screening, dict[str, Any]]:
    """Train a model on a cohort's volunteers, and screen other people under encryption.

    Also run the trial of vaults, and write the records of those who join a study to `joined`.
    """
    pin()
    dataset = read_cohort(cohort)
    people = split_screening_cohort(dataset, seed)
    volunteers, hidden = people.volunteers, KINDS[model]
    kind: Literal["logistic", "mlp"] = "mlp" if hidden else "logistic"
    spec = ModelSpec(kind, volunteers.features.shape[1], 2, hidden)
    weights = train(spec, initial_weights(spec, seed), volunteers, TRAINING, seed)
    rows = sample_rows(len(people.screened), count, seed)
    patients = Samples(people.screened.features[rows], people.screened.labels[rows])
    extra_results: dict[str, Any] = {}
    if joined is not None:
        agreed = people.rows[stream(seed, "joined").random(len(people.rows)) < AGREE]
        write_patient_file(joined, joined_table(dataset, agreed), "--join")
        extra_results["joined"] = len(agreed)
    screening = screen_cohort(
        spec, weights, volunteers.features[:], patients, seed, advance, dataset.class_names
    )
    with TemporaryDirectory() as folder:
        years = run_vault_trial(people, Path(folder), seed)
    if years is not None:
        extra_results["vaults"] = asdict(years)
    return f"{people.name}, {model}", screening, extra_results
