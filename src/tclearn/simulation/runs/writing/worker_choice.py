"""Starts the workers of a run or audit: as many as the user asks for, or as many as save time."""

import math
import multiprocessing
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.fl.evaluation.outputs import Helpers, helped_by
from tclearn.fl.models.devices import CPU
from tclearn.fl.models.model import parameter_count
from tclearn.fl.training.numerics import depends_on_alignment
from tclearn.loading.pinned_files import note_unpinned, pin_checkpoints
from tclearn.loading.scenario import read_plugin_sources
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import CALLS_PER_WORKER
from tclearn.osutil.heartbeat import current_status
from tclearn.osutil.workers import default_worker_count

from ...coalition.baselines import count_authors
from ...coalition.bootstrap import Coalition
from ...coalition.learning.setup.own_code_trial import loop_remembers
from ...coalition.workers import NO_WORKERS, Workers

_OPERATIONS_PER_S: Final = 10**10
"""About what one core trains in a second. This only decides whether workers are started."""
_PROVEN_VALUES_PER_S: Final = 10**6
"""About the values of an update that one core proves and verifies in a second."""
_SENT_VALUES_PER_S: Final = 10**7
"""The weights that justify a second of work: ten times what it takes to send them to a worker."""
_RUN_MIN_S: Final = 30
"""The least total work for which workers save time, because each takes seconds to load torch."""
_COMPUTATION_MIN_S: Final = 0.2
"""The least work of a single training, proof or share of a set that is worth handing over."""


@contextmanager
def open_workers(
    choice: EngineChoice,
    scenario: Scenario,
    coalition: Coalition,
    warn: Callable[[str], None],
    *,
    trains: bool = True,
) -> Iterator[Workers]:
    """Yield the workers when they are ready, and end them afterwards, whatever they are computing.

    Within this context, they also compute the outputs of models on large sets. Without `trains`,
    that is their only work.

    Raises:
        EngineError: The workers cannot be started.
    """
    process_count, thread_count = count_workers(choice, scenario, coalition, trains=trains)
    uses_processes = process_count > 1 or choice.name == "dask"
    if uses_processes and (reason := _why_results_would_differ(scenario, coalition, trains=trains)):
        warn(f"worker processes would give different results, so none are started; {reason}")
        uses_processes = False
    workers = NO_WORKERS
    current_status().worker_count = 1  # unless an engine starts
    with ExitStack() as stack:
        if uses_processes:
            for warning in note_unpinned((), scenario):
                warn(warning)
            if choice.scheduler is None:
                choice = replace(choice, workers=process_count)
            engine = stack.enter_context(closing(choice.start()))
            count = engine.capacity // CALLS_PER_WORKER
            workers = Workers(
                count=count,
                engine=engine,
                code=read_plugin_sources(scenario),
                checkpoints=pin_checkpoints((), scenario),
            )
            _await_start(workers)
            if coalition.plan.model.device == CPU and count > 1:
                rows_min = _count_share_rows(coalition)
                helpers = Helpers(count=count, begin=workers.begin, rows_min=rows_min)
                stack.enter_context(helped_by(helpers))
        if thread_count > 1:
            threads = ThreadPoolExecutor(thread_count)
            stack.callback(threads.shutdown, wait=False, cancel_futures=True)
            workers = replace(workers, threads=threads)
        yield workers


def _why_results_would_differ(
    scenario: Scenario, coalition: Coalition, *, trains: bool
) -> str | None:
    """Return why worker processes would compute other results than this one; None if they won't."""
    if depends_on_alignment():
        return "the kernels are not pinned, as when torch was used before tclearn"
    if trains and loop_remembers(scenario, coalition.plan, coalition.cohort):
        return "the training loop is not deterministic; does it use global variables?"
    return None


def _await_start(workers: Workers) -> None:
    """Wait until the workers have imported the training code, so time estimates omit that."""
    calls = [workers.begin(_load_code) for _ in range(workers.count)]
    for call in calls:
        call.result()


def _load_code() -> None:
    """Do nothing. To make this call, a worker imports this module and all the training code."""


def count_workers(
    choice: EngineChoice, scenario: Scenario, coalition: Coalition, *, trains: bool = True
) -> tuple[int, int]:
    """The number of processes that train and score, and of threads that prove; 1 means none."""
    if choice.workers is not None:
        return choice.workers, choice.workers
    # Each worker holds a model and its data, so there are no more than a round can keep busy.
    most = min(default_worker_count(), len(scenario.hospitals))
    if choice.name == "dask":
        return most, most
    training_s, proof_s = _estimate_update(coalition) if trains else (0.0, 0.0)
    update_count = scenario.rounds * count_authors(scenario)

    def count_for(computation_s: float) -> int:
        pays = computation_s >= _COMPUTATION_MIN_S and update_count * computation_s >= _RUN_MIN_S
        return most if pays else 1

    # The set G is divided among the workers, however few hospitals train.
    share_count = len(coalition.plan.global_set) // _count_share_rows(coalition)
    scorer_count = 1
    if scenario.rounds * share_count * _COMPUTATION_MIN_S >= _RUN_MIN_S:
        scorer_count = min(default_worker_count(), share_count)
    process_count = max(count_for(training_s), scorer_count)
    return process_count if _may_train_elsewhere(scenario) else 1, count_for(proof_s)


def _count_share_rows(coalition: Coalition) -> int:
    """The fewest rows for which it pays to have a worker compute the model's outputs."""
    sending_s = parameter_count(coalition.plan.model) / _SENT_VALUES_PER_S
    operation_count = (_COMPUTATION_MIN_S + sending_s) * _OPERATIONS_PER_S
    return math.ceil(operation_count / max(1, coalition.operations.forward))


def _estimate_update(coalition: Coalition) -> tuple[float, float]:
    """Roughly the seconds that the training of an average update takes, and its proof."""
    plan = coalition.plan
    shares = coalition.cohort.shares
    sample_count = sum(plan.training.sample_count(len(share.train)) for share in shares) / len(
        shares
    )
    training_s = sample_count * coalition.operations.training / _OPERATIONS_PER_S
    proven_count = 0 if plan.norm is None else plan.norm.rule.length
    return training_s, proven_count / _PROVEN_VALUES_PER_S


def _may_train_elsewhere(scenario: Scenario) -> bool:
    """Whether processes are safe to start without being asked for."""
    if multiprocessing.current_process().daemon:
        return False  # Python lets such a process start no others
    if scenario.training.loop is not None or is_plugin(scenario.task):
        return False  # what a user's code keeps between calls would differ from worker to worker
    return scenario.training.device == "cpu"  # several copies of a model may not fit one GPU
