"""Adapts a user's attacks and checks to the built-in interfaces.

    poison_data(features, labels, rng)        an attack on what a hospital learns from
    poison_update(update, rng)                an attack on its update, float32[d]
    collude(own, honest)                      an attack of hospitals that see all other updates
    poison_scores(scores, poisoned, rng)      a lie in its score sheet, float32[n]
    check(model, before, patients)            whether a hospital accepts a model

The functions receive copies. Checks must be deterministic, or no audit could repeat them. Further
parameters of an attack are passed by keyword: the fault's `arguments`, `public` for the current
model and G (in `poison_update` and `collude`), and `chance` for the random generator of `collude`.
`own_rules` adapts aggregation rules.

G is the shared validation set, and L a hospital's local validation set.
"""

import inspect
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, replace
from functools import partial
from types import MappingProxyType
from typing import Any, ClassVar, Final, TypeAlias
from zlib import crc32

import numpy as np
import torch

from tclearn.config.errors import DataMismatchError, sanitise_input
from tclearn.config.mistakes import Path
from tclearn.config.names.hints import suggest_known
from tclearn.config.rng import stream_seed
from tclearn.config.user_code.plugins import Plugin, PluginError, load_plugin
from tclearn.config.user_code.signatures import read_signature
from tclearn.fl.attacks.attack import Attack, CollusionAttack, DataPoisoning, ModelPoisoning
from tclearn.fl.attacks.collusion import AttackerKnowledge
from tclearn.fl.attacks.public_round import PublicRound
from tclearn.fl.data import Samples
from tclearn.fl.models.generators import seeded
from tclearn.fl.models.model import ModelSpec, Weights, copy_tensors, scores_in_float32
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.tasks.segmentation import Segmentation

_UNUSED_STRENGTH: Final = "without meaning", 1.0
"""The description and maximum of a custom attack's strength, which such attacks do not use."""


@dataclass(frozen=True, slots=True)
class _AttackPlugin:
    """A user's attack function with its arguments. Hospitals collude only if these are equal."""

    positional_count: ClassVar[int] = 2
    """The number of leading parameters that tclearn passes by position."""

    function: Plugin
    arguments: tuple[tuple[str, Any], ...] = ()
    """The fault's arguments that the function takes, sorted by name."""
    public: PublicRound | None = None
    """The round in which the function is about to be called; see `with_public`."""

    def list_settings(self, offered: Collection[str]) -> frozenset[str]:
        """The parameters that a fault's `arguments` may set."""
        signature = self.function.read_signature()
        return list_keywords(signature, offered, self.positional_count) - {"public"}

    @property
    def _takes_public(self) -> bool:
        return "public" in list(self.function.read_signature().parameters)[2:]

    def _call(self, *positional: Any, **keywords: Any) -> Any:
        if self.public is not None and self._takes_public:
            keywords["public"] = self.public
        bound = partial(self.function.made, **dict(self.arguments), **keywords)
        return replace(self.function, made=bound)(*positional)


@dataclass(frozen=True, slots=True)
class _DataPlugin(_AttackPlugin):
    positional_count: ClassVar[int] = 3

    def __call__(
        self, samples: Samples, spec: ModelSpec, _: Attack, rng: np.random.Generator
    ) -> Samples:
        features = torch.tensor(samples.features[:])
        labels = torch.tensor(samples.truth)
        torch_rng = _make_torch_rng(rng)
        with _seeded_by(torch_rng.initial_seed()):
            result = self._call(features, labels, torch_rng)
        if not isinstance(result, tuple | list) or len(result) != 2:
            self.function.refuse("features and labels", _describe(result))
        rows = to_tensor(result[0], (-1, *features.shape[1:]), self.function, finite=True)
        if samples.targets is not None:
            targets = to_tensor(
                result[1], (len(rows), *labels.shape[1:]), self.function, finite=True
            )
            return self._with_targets(rows, targets.to(labels.dtype), spec)
        class_count = spec.class_count
        classes = to_tensor(result[1], (len(rows),), self.function, finite=True)
        if not len(rows) or not set(classes.tolist()) <= set(range(class_count)):
            wanted = f"rows with labels of 0 to {class_count - 1}"
            self.function.refuse(
                wanted, f"{len(rows)} rows, labels {sorted(set(classes.tolist()))}"
            )
        return Samples(rows.numpy(), classes.numpy().astype(np.int64))

    def _with_targets(self, rows: torch.Tensor, targets: torch.Tensor, spec: ModelSpec) -> Samples:
        has_unknown_label = False
        if isinstance(spec.task, Segmentation):
            labels = set(np.unique(targets.numpy()).tolist()) - {spec.task.ignored}
            has_unknown_label = any(label >= spec.class_count for label in labels)
        if not len(rows) or has_unknown_label:
            self.function.refuse(f"rows with targets of {spec.task.name}", _describe(targets))
        return Samples(rows.numpy(), np.zeros(len(rows), np.int64), targets=targets.numpy())


@dataclass(frozen=True, slots=True)
class _UpdatePlugin(_AttackPlugin):
    def __call__(self, update: torch.Tensor, _: float, rng: torch.Generator) -> torch.Tensor:
        with _seeded_by(rng.initial_seed()):
            return to_tensor(self._call(update.clone(), rng), update.shape, self.function)


@dataclass(frozen=True, slots=True)
class _CollusionPlugin(_AttackPlugin):
    def __call__(self, scene: AttackerKnowledge, _: float) -> torch.Tensor:
        # The seed of the colluders is the same in every round, but their updates are not.
        checksum = crc32(scene.own.numpy(force=True).tobytes())
        keywords = {}
        if self._takes_chance:
            round_number = 0 if self.public is None else self.public.number
            seed = stream_seed(scene.seed, "chance", round_number, checksum)
            keywords["chance"] = torch.Generator().manual_seed(seed)
        with _seeded_by(checksum):
            result = self._call(scene.own.clone(), scene.honest.clone(), **keywords)
        is_one_each = getattr(result, "ndim", 1) == 2
        shape = scene.own.shape if is_one_each else scene.own.shape[1:]
        return to_tensor(result, shape, self.function)

    def list_settings(self, offered: Collection[str]) -> frozenset[str]:
        settings = _AttackPlugin.list_settings(self, offered)
        return settings - {"chance"} if self._takes_chance else settings

    @property
    def _takes_chance(self) -> bool:
        """Whether the function asks for a generator; a `chance` with a default is a setting."""
        signature = self.function.read_signature()
        return (
            "chance" in list_keywords(signature, ())
            and signature.parameters["chance"].default is inspect.Parameter.empty
        )


@dataclass(frozen=True, slots=True)
class _ScoresPlugin(_AttackPlugin):
    positional_count: ClassVar[int] = 3

    def __call__(
        self, scores: torch.Tensor, poisoned: torch.Tensor, rng: torch.Generator
    ) -> torch.Tensor:
        with _seeded_by(rng.initial_seed()):
            return to_tensor(self._call(scores.clone(), poisoned, rng), scores.shape, self.function)


Lie: TypeAlias = Callable[[torch.Tensor, torch.Tensor, torch.Generator], torch.Tensor]
"""Maps honest scores float32[n], which updates are poisoned, and a generator to false scores."""
_Hook: TypeAlias = _DataPlugin | _UpdatePlugin | _CollusionPlugin | _ScoresPlugin

_ATTACKS: Final[Mapping[str, type[_Hook]]] = {
    "poison_data": _DataPlugin,
    "poison_update": _UpdatePlugin,
    "collude": _CollusionPlugin,
    "poison_scores": _ScoresPlugin,
}
"""The adapter for each hook name that a file of custom attacks may define."""

_PARAMETERS: Final = {
    "features": "poison_data",
    "update": "poison_update",
    "own": "collude",
    "scores": "poison_scores",
}
"""Maps a function's first parameter to its hook, for functions that have no hook's name."""

_WHERE_ARGUMENTS_GO: Final = (
    "declare it after the standard parameters, as in poison_update(update, chance, factor=1)"
)


def load_attacks(
    name: str, arguments: Mapping[str, Any] = MappingProxyType({}), path: Path = ()
) -> Sequence[Attack]:
    """The attacks on training in a user's file: all that it has, or the one that is named.

    Each function receives the `arguments` that it declares. `path` is the fault's place in the
    scenario, for errors.

    Raises:
        PluginError: The file defines no attack.
        DataMismatchError: No function takes one of the arguments.
    """
    hooks = _bind_hooks(name, arguments, path)
    return [_as_attack(hook) for hook in hooks if not isinstance(hook, _ScoresPlugin)]


def load_lie(name: str, arguments: Mapping[str, Any]) -> Lie | None:
    """The `poison_scores` of a user's file, if it has one; raises as `load_attacks`."""
    hooks = _bind_hooks(name, arguments, ())
    return next((hook for hook in hooks if isinstance(hook, _ScoresPlugin)), None)


def _bind_hooks(name: str, arguments: Mapping[str, Any], path: Path) -> list[_Hook]:
    hooks = []
    known: set[str] = set()
    for plugin in _load_attack_plugins(name):
        settings = plugin.list_settings(arguments)
        known |= settings
        given = tuple((key, arguments[key]) for key in sorted(settings.intersection(arguments)))
        hooks.append(replace(plugin, arguments=given))
    for key in arguments:
        if key not in known:
            hint = suggest_known(key, sorted(known)) if known else _WHERE_ARGUMENTS_GO
            problem = f"the attack takes no argument '{sanitise_input(key)}'; {hint}"
            raise DataMismatchError((*path, "arguments", key), problem)
    return hooks


def _load_attack_plugins(name: str) -> list[_Hook]:
    first = load_plugin(name, *_ATTACKS)
    if name != first.file:
        return [_ATTACKS[_kind_of(first)](first)]
    plugins = []
    for kind, adapter in _ATTACKS.items():
        with suppress(PluginError):
            plugins.append(adapter(load_plugin(first.file, kind)))
    return plugins


def with_public(attack: Attack, public: PublicRound) -> Attack:
    """Return the attack with the round's public information, for a custom function's `public`."""
    plugin = attack.form.run
    if isinstance(plugin, _UpdatePlugin | _CollusionPlugin):
        return _as_attack(replace(plugin, public=public))
    return attack


def _as_attack(plugin: _DataPlugin | _UpdatePlugin | _CollusionPlugin) -> Attack:
    match plugin:
        case _DataPlugin():
            return Attack("own", own=DataPoisoning(plugin, *_UNUSED_STRENGTH))
        case _UpdatePlugin():
            return Attack("own", own=ModelPoisoning(plugin, *_UNUSED_STRENGTH))
        case _CollusionPlugin():
            return Attack("own", own=CollusionAttack(plugin, *_UNUSED_STRENGTH, keeps_float32=True))


def _kind_of(function: Plugin) -> str:
    if function.name in _ATTACKS:
        return function.name
    first = next(iter(read_signature(function.made).parameters), "nothing")
    if first not in _PARAMETERS:
        wanted = "a first parameter 'features', 'update', 'own' or 'scores', to name its target,"
        function.refuse(wanted, f"'{first}'")
    return _PARAMETERS[first]


Check = Callable[[ModelSpec, Weights, bytes, Samples], bool]
"""Decides from the architecture, the candidate, the current model (empty at first) and L."""


def load_check(name: str) -> Check:
    """A new instance of a user's check of candidates.

    Until a model is accepted, its `before` is the candidate, and `before.is_candidate` is true.

    Raises:
        PluginError: The file has none.
    """
    function = load_plugin(name, "check", fresh=True)

    def run(spec: ModelSpec, weights: Weights, before: bytes, patients: Samples) -> bool:
        current_weights = from_bytes(spec, before) if before else weights
        models = [
            lambda x, w=model: scores_in_float32(spec, w, x) for model in (weights, current_weights)
        ]
        vars(models[1])["is_candidate"] = not before
        verdict = call_without_rng(function, crc32(before), *models, copy_tensors(spec, patients))
        try:
            return bool(verdict)
        except TypeError, ValueError, RuntimeError:
            function.refuse("true or false", _describe(verdict))

    return run


def list_keywords(
    signature: inspect.Signature, offered: Collection[str], positional_count: int = 2
) -> frozenset[str]:
    """The keywords that a function takes after its leading parameters; with `**`, all offered."""
    parameters = list(signature.parameters.values())
    positional = [
        parameter.name
        for parameter in parameters
        if parameter.kind <= parameter.POSITIONAL_OR_KEYWORD
    ]
    kinds = inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY
    names = {parameter.name for parameter in parameters if parameter.kind in kinds}
    if any(parameter.kind is parameter.VAR_KEYWORD for parameter in parameters):
        names.update(offered)
    return frozenset(names.difference(positional[:positional_count]))


def call_without_rng(function: Plugin, seed: int, *arguments: Any) -> Any:
    """Call a function that must not draw from torch; libraries that draw from numpy get `seed`."""
    with _seeded_by(seed):
        before = torch.get_rng_state()
        result = function(*arguments)
        if not torch.equal(before, torch.get_rng_state()):
            function.refuse(
                "the same result in every hospital", "one that uses torch's global generator"
            )
    return result


def _seeded_by(seed: int) -> AbstractContextManager[None]:
    """Seed the global generators from `seed`, but differently from a generator with that seed."""
    return seeded(stream_seed(seed, "global-generators"))


def to_tensor(
    result: Any, shape: Sequence[int], function: Plugin, *, finite: bool = False
) -> torch.Tensor:
    """Convert a custom function's result to a tensor, and check its shape; -1 is any length."""
    try:
        numbers = torch.as_tensor(result).detach().float()
    except TypeError, ValueError, RuntimeError:
        numbers = torch.empty(0, 0, 0, 0, 0)
    fits = numbers.dim() == len(shape) and all(
        wanted in (-1, size) for wanted, size in zip(shape, numbers.shape, strict=True)
    )
    if not fits:
        wanted = " x ".join("any number" if size < 0 else str(size) for size in shape)
        function.refuse(f"{wanted} numbers", _describe(result))
    if finite and not numbers.isfinite().all():
        count = int((~numbers.isfinite()).sum())
        function.refuse("finite numbers", f"{count} of {numbers.numel()} infinite or NaN")
    return numbers


def _make_torch_rng(rng: np.random.Generator) -> torch.Generator:
    return torch.Generator().manual_seed(int(rng.integers(2**63)))


def _describe(result: Any) -> str:
    """Describe the result of a user's function in a few words."""
    if isinstance(result, torch.Tensor | np.ndarray):
        return f"{type(result).__name__} of shape {list(result.shape)}"
    return f"{result!r:.60}"
