"""Adapts the class `Task` of a user's file, and checks what its methods return.

It needs `output_shape(targets)` and `loss(outputs, targets)`. Every other method of
`fl.tasks.Task` is optional. The methods receive copies.
"""
# ruff: noqa: D102 (overrides are described in Task)

import re
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from numbers import Integral
from typing import Any, Final, Never

import numpy as np
import torch
from numpy.typing import NDArray

from tclearn.config.schema.fields import NAME_PATTERN
from tclearn.config.user_code.plugins import LEARNING_SECONDS_MAX, load_plugin
from tclearn.fl.models.generators import seeded
from tclearn.fl.tasks import DOSING, MILLION, Tallies, Targets, Task

STRATA_MAX: Final = 100

_Preparation = tuple[str, Targets]
"""A call before the first training: the name of the method, and its argument."""


class OwnTask(Task):
    """A custom task. Its scores are the declared ones and `likelihood`, exp(-loss)."""

    def __init__(self, reference: str) -> None:
        """Load `mine.py` or `mine.py:Name`.

        Raises:
            PluginError: The class is missing, fails, or lacks a method.
        """
        self._reference = reference
        self._plugin = plugin = load_plugin(reference, "Task")
        if not isinstance(plugin.made, type):
            plugin.refuse("a class", f"{plugin.made!r:.60}")
        with seeded(0):
            self._user_task = plugin()
        self._preparations: list[_Preparation] = []
        scores = getattr(self._user_task, "scores", ())
        if not isinstance(scores, tuple | list) or not all(
            isinstance(score, str) and re.match(NAME_PATTERN, score) and score != DOSING.reported
            for score in scores
        ):
            plugin.refuse("scores that are a tuple of lower-case names", f"{scores!r:.60}")
        for method in ("output_shape", "loss", *(("tally", "score") if scores else ())):
            if not self._has(method):
                plugin.fail(f"{plugin.name} needs a method '{method}'")
        self._custom_scores = tuple(scores)
        self.name = reference.rpartition("/")[2]
        self.scores = tuple(dict.fromkeys((*scores, *Task.scores)))
        self.reported = self.scores[0]

    def __reduce__(self) -> tuple[Callable[[str], "OwnTask"], tuple[str], list[_Preparation]]:
        """A worker constructs the task again, and repeats the calls that showed it all targets.

        A task may keep something of them, such as their scale, in places that pickle cannot copy.
        """
        return OwnTask, (self._reference,), self._preparations

    def __setstate__(self, preparations: list[_Preparation]) -> None:
        for method, targets in preparations:
            getattr(self, method)(targets)

    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        self._preparations.append(("output_shape", targets))
        shape = self._call("output_shape", targets.copy())
        sizes = shape if isinstance(shape, tuple | list) else ()
        if not sizes or not all(isinstance(size, Integral) and int(size) > 0 for size in sizes):
            self._refuse("output_shape", "a tuple of sizes, such as (1,)", shape)
        return tuple(map(int, sizes))

    def loss(self, outputs: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
        with seeded(0):
            return self.unseeded_loss(outputs, targets)

    def unseeded_loss(self, outputs: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
        loss = self._call("loss", outputs.clone(), targets.clone())
        if (
            not isinstance(loss, torch.Tensor)
            or loss.dim()
            or loss.requires_grad < outputs.requires_grad
        ):
            self._refuse("loss", "one number that torch can differentiate", loss)
        return loss

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        if not self._has("strata"):
            return super().strata(targets)
        self._preparations.append(("strata", targets))
        strata = self._call_for_array("strata", targets.copy())
        if strata.shape != (len(targets),) or not np.isin(strata, range(STRATA_MAX)).all():
            self._refuse("strata", f"an integer below {STRATA_MAX} for each row", strata)
        return strata.astype(np.int64)

    def predict(self, outputs: torch.Tensor) -> torch.Tensor:
        if not self._has("predict"):
            return outputs
        predictions = self._call_for_array("predict", outputs.detach().clone())
        if predictions.shape[:1] != outputs.shape[:1]:
            self._refuse("predict", "a prediction for each row", predictions)
        return torch.tensor(predictions)

    def tally(self, name: str, outputs: torch.Tensor, targets: torch.Tensor) -> Tallies:
        if name not in self._custom_scores:
            with seeded(0):
                return super().tally(name, outputs, targets)
        tallies = self._call_for_array("tally", name, outputs.clone(), targets.clone())
        if tallies.shape[:1] != outputs.shape[:1]:
            self._refuse("tally", "some numbers for each row", tallies)
        return tallies.reshape(len(outputs), -1)

    def score(self, name: str, tallies: Tallies) -> int | None:
        if name not in self._custom_scores:
            return super().score(name, tallies)
        if not np.isfinite(tallies).all():  # an attacker's model must not end the run
            return 0
        score = self._call("score", name, tallies.copy())
        if score is not None and not (isinstance(score, Integral) and 0 <= int(score) <= MILLION):
            self._refuse("score", f"an integer from 0 to {MILLION:,}, or None", score)
        return None if score is None else int(score)

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        if not self._has("corrupt"):
            return super().corrupt(targets, rows, output_shape, rng)
        wrong = self._call_for_array("corrupt", targets.copy(), rng)
        if wrong.shape != targets.shape:
            self._refuse("corrupt", f"targets {list(targets.shape)}", wrong)
        return wrong[rows].astype(targets.dtype)

    def _has(self, method: str) -> bool:
        return callable(getattr(self._user_task, method, None))

    def _call(self, method: str, *arguments: object) -> Any:
        call = partial(getattr(self._user_task, method), *arguments)
        with nullcontext() if method == "loss" else seeded(0):
            return self._plugin.calling(call, f"in {method}", LEARNING_SECONDS_MAX)

    def _call_for_array(self, method: str, *arguments: object) -> NDArray[np.float64]:
        result = self._call(method, *arguments)
        try:
            return np.asarray(result.numpy() if torch.is_tensor(result) else result, np.float64)
        except TypeError, ValueError, RuntimeError:
            self._refuse(method, "an array of numbers", result)

    def _refuse(self, method: str, expected: str, result: object) -> Never:
        actual = f"{result!r:.60}"
        if isinstance(result, torch.Tensor | np.ndarray):
            actual = f"an array {list(result.shape)}"
        self._plugin.fail(f"expected {expected} from {method}, found {actual}")
