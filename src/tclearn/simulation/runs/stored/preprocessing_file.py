"""The file with a run's fitted preprocessing. It names rare categories, so it is never shared.

At the end of the run, it also gets the cut-off and the risk offset of the final model.

Its digest covers the genesis, which shows a damaged file and one of another run. That is no
signature: whoever can write to the run can also compute it.
"""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from tclearn.crypto.digest import sha256
from tclearn.fl.columns.codebook import Codebook, Entry
from tclearn.fl.columns.missing_ranges import MissingRange
from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.columns.rules import ColumnRule, Separators
from tclearn.fl.data.dataset import PixelNames
from tclearn.fl.data.image_profile import ImageProfile
from tclearn.fl.data.model_inputs import ModelInputs
from tclearn.fl.tasks import CLASSIFICATION, TASKS, Task
from tclearn.fl.tasks.regression import Regression
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.storage.durability import read_regular, write_private

from ...engine.directory import RunDirectory

PREPROCESSING_FILE: Final = "preprocessing.json"
_SIZE_MAX: Final = 2**30


def write_preprocessing(
    directory: RunDirectory,
    inputs: ModelInputs | None,
    genesis: Genesis,
    cut_offs: Mapping[bytes, float] | None = None,
    risk_offset: tuple[bytes, float] = (b"", 0.0),
) -> None:
    """Store how a run has read and prepared its data, for its owner alone.

    `cut_offs` are log odds, by the file with the weights for which each was chosen.
    `risk_offset` comes with that file too, and is stored unless it is 0.
    """
    if inputs is None:
        return
    task = inputs.task
    content = {
        "description": inputs.description,
        "column_count": len(inputs.columns),
        "rules": [_encode_rule(inputs.rules[index]) for index in sorted(inputs.rules)],
        "file_options": dict(inputs.file_options),
        "categories": {str(index): names for index, names in inputs.categories.items()},
        "disclosed": dict(inputs.disclosed),
        "target_scale": [task.means, task.deviations] if isinstance(task, Regression) else None,
        "cut_offs": {sha256(model).hex(): cut_off for model, cut_off in (cut_offs or {}).items()},
    }
    if risk_offset[1]:
        content["risk_offsets"] = {sha256(risk_offset[0]).hex(): risk_offset[1]}
    if inputs.image_profile != ImageProfile():
        content["image_profile"] = profile = asdict(inputs.image_profile)
        if not profile["inverts_white_zero"]:
            del profile["inverts_white_zero"]
    _write(directory, content, genesis)


def match_earlier_reading(directory: RunDirectory, run: Path, genesis: Genesis) -> None:
    """Make a recomputed preprocessing file comparable with that of `run`, from an earlier release.

    This removes the flags of newer data-reading rules that `run` lacks.

    If that run had read any value differently, its data would not match its genesis.
    """
    with suppress(StoreError):  # the comparison of the files reports the damage
        ours = _read(directory.path, genesis, lambda content: {**content})
        if ours and (theirs := read_preprocessing(run, genesis)) is not None:
            if not theirs.image_profile.inverts_white_zero:
                ours.get("image_profile", {}).pop("inverts_white_zero", None)
            for mark in {"decimals", "long_decimals"} - theirs.file_options.keys():
                ours["file_options"].pop(mark, None)
            _write(directory, ours, genesis)


def _write(directory: RunDirectory, content: Mapping[str, Any], genesis: Genesis) -> None:
    document = {"sha256": _digest(content, genesis), "content": content}
    with directory.writing():
        write_private(directory.path / PREPROCESSING_FILE, json.dumps(document).encode())


def read_preprocessing(run: Path, genesis: Genesis) -> ModelInputs | None:
    """Return what `write_preprocessing` has stored; None if the run has no such file.

    A user's task is not stored, so classification stands in for it.

    Raises:
        StoreError: The file cannot be read, was changed, or is of another run.
    """
    return _read(run, genesis, _decode)


def read_cut_off(run: Path, genesis: Genesis, model: bytes) -> float | None:
    """Return the stored cut-off of some weights in log odds; raises like `read_preprocessing`."""

    def decode(content: Mapping[str, Any]) -> float | None:
        log_odds = dict(content["cut_offs"]).get(sha256(model).hex())
        return None if log_odds is None else float(log_odds)

    return _read(run, genesis, decode)


def read_risk_offsets(run: Path, genesis: Genesis) -> Mapping[str, float]:
    """Return the stored risk offsets by the SHA-256 of their weights; a missing one is 0."""
    return _read(run, genesis, lambda content: dict(content.get("risk_offsets", {}))) or {}


def parse_content(file: bytes) -> Any:
    """Parse a preprocessing file without checking its digest; raises if it is malformed."""
    return json.loads(file)["content"]


def _read[T](run: Path, genesis: Genesis, decode: Callable[[Mapping[str, Any]], T]) -> T | None:
    file = run / PREPROCESSING_FILE
    try:
        document = json.loads(read_regular(file, _SIZE_MAX))
        content = document["content"]
        if document["sha256"] == _digest(content, genesis):
            return decode(content)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise StoreError(f"cannot read {file}: {error.strerror}") from None
    except ValueError, LookupError, TypeError, RecursionError:
        pass  # it gets the same message as any other change
    raise StoreError(
        f"{file} is damaged or belongs to another run; restore it, or remove it to have the "
        "training data read again"
    )


def _digest(content: Mapping[str, Any], genesis: Genesis) -> str:
    return sha256(genesis.scenario + json.dumps(content).encode()).hex()


def _encode_rule(rule: ColumnRule) -> dict[str, Any]:
    ranges = {"missing_ranges": rule.missing_ranges, "disputed_ranges": rule.disputed_ranges}
    return {
        "missing": sorted(rule.gaps.texts),
        "limits": rule.limits,
        "unit": rule.unit,
        "dates": rule.dates,
        "decimal": rule.decimal,
        "codes_as_numbers": rule.codes_as_numbers,
        "is_strict": rule.is_strict,
        "separators": rule.separators,
        **({} if rule.codebook is None else {"codebook": asdict(rule.codebook)}),
        **(ranges if rule.follows_declarations else {}),
        **({"empties_low_codes": True} if rule.empties_low_codes else {}),
    }


def _decode_rule(stored: Mapping[str, Any]) -> ColumnRule:
    return ColumnRule(
        gaps=MissingValues(stored["missing"], keeps_zeros=stored["is_strict"]),
        limits=stored["limits"],
        unit=stored["unit"],
        dates=stored["dates"],
        decimal=stored["decimal"],
        codes_as_numbers=stored["codes_as_numbers"],
        is_strict=stored["is_strict"],
        separators=stored["separators"] and Separators(*stored["separators"]),
        codebook=_decode_codebook(stored["codebook"]) if "codebook" in stored else None,
        follows_declarations="missing_ranges" in stored,
        missing_ranges=tuple(MissingRange(*ends) for ends in stored.get("missing_ranges", ())),
        disputed_ranges=tuple(MissingRange(*ends) for ends in stored.get("disputed_ranges", ())),
        empties_low_codes="empties_low_codes" in stored,
    )


def _decode_codebook(stored: Mapping[str, Any]) -> Codebook:
    return Codebook(tuple(Entry(*entry) for entry in stored["entries"]), stored["uses_labels"])


def _decode(content: Mapping[str, Any]) -> ModelInputs:
    description = content["description"]
    names = tuple(column["name"] for column in description["columns"])
    task: Task = TASKS.get(description["outputs"]["task"], CLASSIFICATION)
    if content["target_scale"] is not None:
        means, deviations = content["target_scale"]
        task = Regression(tuple(means), tuple(deviations))
    return ModelInputs(
        description=description,
        columns=names or PixelNames(content["column_count"]),
        rules=dict(enumerate(map(_decode_rule, content["rules"]))),
        file_options=content["file_options"],
        categories={int(index): tuple(texts) for index, texts in content["categories"].items()},
        disclosed=content["disclosed"],
        task=task,
        image_profile=ImageProfile(**content.get("image_profile", {})),
    )
