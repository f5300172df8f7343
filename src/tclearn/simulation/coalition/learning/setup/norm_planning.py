"""Derives the quantisation and the norm rule of a coalition from its scenario."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, groupby

from tclearn.config.errors import DataMismatchError, sanitise_input
from tclearn.config.scenario import Scenario
from tclearn.config.schema.sections import LayerBoundSection, ProofSection, ProtectionSection
from tclearn.crypto.errors import ProofError
from tclearn.crypto.norm_proof.parameters import LENGTH_MAX
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, parameter_count, shapes
from tclearn.fl.quantize import Quantizer, Rounding, default_rounding
from tclearn.ledger.format.norm import EDITION, NormRule, derive_proof_params
from tclearn.ledger.format.update_rules import AdaptiveRule, SearchRule

from ..norms import Norm

_LAYERS = ("proof", "layers")
_NAMES_SHOWN = 8


def make_norm(scenario: Scenario, model: ModelSpec, recorded: NormRule | None) -> Norm | None:
    """The quantisation and the norm rule, if the scenario asks for proofs.

    `recorded` is the rule of a stored run that is rebuilt: its edition is kept.

    Raises:
        DataMismatchError: The model cannot be proven with these settings.
    """
    section = scenario.proof
    protection = scenario.protection
    if section is None:
        return None
    length = parameter_count(model)
    edition = EDITION if recorded is None else recorded.edition
    # An adaptive bound adds one number to the proven vector: whether the update is short.
    if length + (section.adaptive is not None) > LENGTH_MAX:
        what = f"the model has {length:,} trainable parameters, and a proof holds {LENGTH_MAX:,}"
        raise DataMismatchError(("proof",), f"{what}; freeze layers, or choose a smaller model")
    if section.rounding != "auto":
        rounding = Rounding(section.rounding)
    else:  # the default of older editions was to truncate
        rounding = default_rounding(length) if edition >= 3 else Rounding.TRUNCATE
    try:
        quantizer = Quantizer(length, section.norm_bound, section.integer_bound, rounding)
        if section.layers:
            quantizer = _with_layers(quantizer, section.layers, model)
        lengths, bounds = zip(*quantizer.parts, strict=True)
        rule = NormRule(
            length,
            section.integer_bound,
            quantizer.name,
            len(scenario.hospitals),
            edition=edition,
            adaptive=_adaptive_rule(section),
            search=_search_rule(protection),
            layers=tuple(zip(accumulate(lengths), bounds, strict=True)) if section.layers else None,
        )
        derive_proof_params(rule)
    except (ProofError, SpecError) as error:
        raise DataMismatchError(("proof", "integer_bound"), str(error)) from None
    return Norm(quantizer, rule, protection is not None and protection.encrypts)


def _with_layers(
    quantizer: Quantizer, sections: Sequence[LayerBoundSection], model: ModelSpec
) -> Quantizer:
    """Give each named layer its bound, at the scale of the whole update."""
    together = math.hypot(*(section.norm_bound for section in sections))
    if together > quantizer.clip and not math.isclose(together, quantizer.clip):
        what = f"the bounds of the layers allow a norm of {together:g}"
        raise DataMismatchError(_LAYERS, f"{what}; lower them, or raise norm_bound to that")
    layers = []
    for number, length in _layer_lengths(sections, model):
        bound = math.floor(sections[number].norm_bound * quantizer.scale)
        if quantizer.radius(length, bound) < 1:
            what = "too small a share of norm_bound for the integers of this layer"
            raise DataMismatchError((*_LAYERS, number, "norm_bound"), f"{what}; raise it")
        layers.append((length, bound))
    return replace(quantizer, layers=tuple(layers))


def _layer_lengths(
    sections: Sequence[LayerBoundSection], model: ModelSpec
) -> Iterator[tuple[int, int]]:
    """Yield the number of each section and its count of parameters, in the order of an update."""
    sizes = {name: math.prod(shape) for name, shape in sorted(shapes(model).items())}
    owners: dict[str, int] = {}
    for number, section in enumerate(sections):
        place = (*_LAYERS, number, "name")
        names = [name for name in sizes if f"{name}.".startswith(f"{section.name}.")]
        if not names:
            what = f"the model has no layer '{sanitise_input(section.name)}'"
            raise DataMismatchError(place, f"{what}; it has {_list_layers(list(sizes))}")
        shared = [name for name in names if name in owners]
        if shared:
            raise DataMismatchError(
                place, f"'{shared[0]}' has a bound in layers.{owners[shared[0]]}"
            )
        owners.update(dict.fromkeys(names, number))
    missing = [name for name in sizes if name not in owners]
    if missing:
        raise DataMismatchError(
            _LAYERS, f"expected a bound for every layer; add {_list_layers(missing)}"
        )
    for number, run in groupby(sizes, owners.__getitem__):
        yield number, sum(sizes[name] for name in run)


def _list_layers(parameters: Sequence[str]) -> str:
    layers = list(dict.fromkeys(name.rpartition(".")[0] or name for name in parameters))
    more = f" and {len(layers) - _NAMES_SHOWN} more" if len(layers) > _NAMES_SHOWN else ""
    return ", ".join(layers[:_NAMES_SHOWN]) + more


def _adaptive_rule(proof: ProofSection) -> AdaptiveRule | None:
    """Convert `proof.adaptive` to the rule that the genesis block records."""
    section = proof.adaptive
    if section is None:
        return None
    steps = math.floor(round(math.log(proof.norm_bound / section.floor, section.factor), 9))
    return AdaptiveRule(steps, round(section.factor * 1_000_000), section.quantile_ppm)


def _search_rule(protection: ProtectionSection | None) -> SearchRule | None:
    """Convert `protection.search` to the rule that the genesis block records."""
    if protection is None or protection.search is None:
        return None
    section = protection.search
    return SearchRule(section.after, section.rounds, section.tolerance_ppm)
