"""Opens the engine of a study, and reports its failures as those of the study."""

from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager

from tclearn.config.scenario import Scenario
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import Engine, EngineError, EngineName, Scheduler

from ..errors import StudyError


def limit_workers(
    workers: int | None, scheduler: Scheduler | None, scenarios: Iterable[Scenario]
) -> int | None:
    """Return `workers`, or 1 by default on a GPU, where each worker would need its own context."""
    uses_gpu = any(scenario.training.device != "cpu" for scenario in scenarios)
    return 1 if uses_gpu and workers is None and scheduler is None else workers


@contextmanager
def open_engine(
    name: EngineName, workers: int | None, scheduler: Scheduler | None = None
) -> Iterator[Engine]:
    """Yield a running engine for a study. `running.run_study` describes the arguments.

    Raises:
        StudyError: The engine cannot be started, or has lost too many workers.
    """
    try:
        choice = EngineChoice(name, workers, scheduler)
        with closing(choice.start()) as engine:
            yield engine
    except EngineError as error:
        # Callers of `tclearn.study` catch this class.
        failure = StudyError(str(error))
        for note in getattr(error, "__notes__", ()):
            failure.add_note(note)
        raise failure from error
