"""Embeds watermarks in the models of a run, and detects them.

Only exported `logistic` and `mlp` models can be marked, and only for current members. Tracing names
a recipient if p is below 0.001, after correcting for the number of copies. An owner's mark is
trained on the owner's patients, except those who have withdrawn. That training has no noise, so in
a run with `privacy` it uses the shared validation set, which epsilon does not cover anyway.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Final

from tclearn.analysis.exporting.cards import verify_card
from tclearn.analysis.exporting.models import (
    Export,
    ExportPlan,
    add_card,
    build_export,
    warn_of_model,
)
from tclearn.analysis.exporting.serving import find_cut_off, find_exported_inputs
from tclearn.analysis.exporting.signers import Signer, find_signer, list_keys
from tclearn.config.scenario import Scenario
from tclearn.config.schema.notices import Withdraw
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.fl.data import Samples
from tclearn.fl.errors import FlError
from tclearn.fl.models.model import as_tensors, logits
from tclearn.fl.models.model_files import from_bytes, read_model_spec, to_bytes
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.fl.training.numerics import pin
from tclearn.ledger.state import ChainState
from tclearn.osutil.files import check_new, write_new
from tclearn.osutil.unpacked import check_changeable
from tclearn.simulation.coalition.learning.records.withdrawn_rows import (
    WithdrawalOrder,
    count_remaining,
)
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.reading.chain import open_chain
from tclearn.simulation.runs.reading.cohort import split_as_recorded
from tclearn.simulation.runs.reading.models import read_end, recorded_model
from tclearn.simulation.runs.reading.scenario_check import check_committed
from tclearn.simulation.runs.stored.recorded import locate_run_data, read_run_scenario

from .errors import MarkError
from .keys import key_digest, note_bit_count, read_bit_counts, read_key
from .methods.alignment import align_units
from .methods.fingerprint import add_fingerprint, trace
from .methods.ownership import (
    MARKING,
    OwnerMark,
    embed,
    extract,
    extract_in_any_order,
)
from .methods.signs import ALPHA, Match
from .register import (
    KEY_FILE,
    MARKS_FOLDER,
    Registration,
    first_claim,
    read_registrations,
    register,
)
from .suspects import SuspectModel, load

_CERTAIN_P: Final = 1e-6
"""The p-value below which the model given as `--original` is refused as already watermarked.

It is this strict because the owner has no other original to give.
"""

_Reader = Callable[[bytes, int], OwnerMark]
"""Reads the mark of a key and a length from one model."""


@dataclass(frozen=True, slots=True)
class Embedding:
    """A watermark that was trained into a model."""

    registration: Registration
    warnings: tuple[str, ...]
    """What the user of the marked model must know."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Detection:
    """The result of looking for the watermark of one key."""

    key: str
    """The key file."""
    found: bool
    bits: int
    errors: int
    """Bits that do not match."""
    p_value: float
    owner: str | None
    """The member that first registered the key."""
    registration: int | None
    """The number of that registration."""


def export_copy(plan: ExportPlan, name: str) -> tuple[Export, Registration]:
    """Write a copy of a model with the fingerprint of a member, and register it."""
    check_changeable(plan.run)
    pin()
    member = _require_member(name, plan.end)
    secret = read_key(plan.run / MARKS_FOLDER / KEY_FILE, make=True)
    weights = from_bytes(read_model_spec(plan.source.file), plan.source.file)
    export = build_export(plan, to_bytes(add_fingerprint(weights, secret, member)), member)
    entry = Registration(0, "copy", member, key_digest(secret), export.height, export.sha256)
    return export, _write_registered(export.files, plan.run, plan.end, entry, plan.signer)


def embed_mark(
    model: Path, path: Path, *, run: Path, owner: str, key: Path, bits: int
) -> Embedding:
    """Train an owner's watermark into a model, and register it."""
    check_changeable(run)
    check_new(path)
    scenario, reference = read_run_scenario(run), open_chain(run)
    end = read_end(reference)
    check_committed(reference, scenario)
    if scenario.task != CLASSIFICATION.name:
        raise MarkError(f"watermark embed needs classes, found task '{Path(scenario.task).name}'")
    node = _require_member(owner, end)
    signer = find_signer(reference, scenario, node)
    # The new card names the model that was marked, which need not be the last one.
    source = recorded_model(reference, verify_card(model, reference.directory).height)
    unmarked = load(model)
    pin()
    samples = _choose_marking_rows(scenario, run, end, node, unmarked)

    is_new = not key.exists()
    secret = read_key(key, make=True)
    file = to_bytes(embed(unmarked.spec, unmarked.weights, samples, MARKING, secret, bits))
    note_bit_count(key, bits, is_new=is_new)

    inputs = find_exported_inputs(scenario, run, end)
    described = inputs.description if inputs else None
    cut_off = find_cut_off(scenario, run, end, file, inputs)
    files = add_card({path: file}, source, None, signer, described, cut_off)
    entry = Registration(0, "owner", node, key_digest(secret), source.height, sha256(file).hex())
    warnings = tuple(warn_of_model(source, scenario, end))
    return Embedding(_write_registered(files, run, end, entry, signer), warnings)


def _require_member(name: str, end: ChainState) -> NodeId:
    """Return a member at the end of a chain by name.

    Raises:
        MarkError: No member has that name.
    """
    if name not in end.members.nodes:
        status = "has left the coalition" if name in list_keys(end) else "is not a member"
        members = ", ".join(sorted(end.members.nodes, key=natural_sort_key))
        raise MarkError(f"{name} {status}; members are {members}")
    return NodeId(name)


def _choose_marking_rows(
    scenario: Scenario, run: Path, end: ChainState, node: NodeId, unmarked: SuspectModel
) -> Samples:
    """Return the samples on which a hospital trains its watermark, which happens without noise.

    These are its remaining training rows; with `privacy`, the shared validation set as the model
    labels it.

    Raises:
        MarkError: The data are not here, or all its rows were withdrawn.
    """
    with_files = locate_run_data(scenario, run, None)
    if with_files is None:
        raise MarkError(f"watermarking needs the data of {run}, which are missing or changed")
    # These rows are without the patients of the section `withdraw`, but notices come on top.
    cohort = split_as_recorded(with_files, end.genesis)
    if scenario.privacy is not None:
        # A model that learns the true labels of G forgets the hospitals' many more patients, and
        # has seen the labels by which its cut-off is chosen. It keeps its own answers instead.
        features, _ = as_tensors(unmarked.spec, cohort.global_set)
        answers = logits(unmarked.weights, features).argmax(1).numpy()
        return Samples(cohort.global_set.features, answers)
    samples = cohort.shares[scenario.hospitals.index(node)].train
    count = len(samples)
    for notice in scenario.notices:  # patients have also withdrawn if no quorum recorded it
        if isinstance(notice, Withdraw) and notice.hospital == node:
            count = count_remaining(count, notice.fraction_ppm)
    if end.holdings is None:
        count = min(count, end.consented.get(node, count))
    if not count:
        raise MarkError(f"all training rows of {node} were withdrawn, and a watermark needs some")
    return WithdrawalOrder(scenario.seed, node, samples).take_remaining(count)


def find_marks(
    model: Path,
    keys: Sequence[Path],
    *,
    bits: int | None,
    run: Path | None,
    original: Path | None,
) -> tuple[list[Detection], Registration | None]:
    """Look for the watermark of each key; also return the earliest registered claim.

    The hidden units are also tried in the order of `original`. It must be unmarked: the order that
    best fits a marked model puts its mark into any other model.
    """
    pin()
    suspect = load(model)
    unmarked = None if original is None else load(original)
    readers: list[_Reader] = [partial(extract, suspect.weights)]
    if unmarked is not None:
        if unmarked.spec != suspect.spec:
            raise MarkError(f"{model} and {original} have different architectures")
        aligned = align_units(unmarked.weights, suspect.weights)
        readers += [partial(extract, aligned), partial(extract_in_any_order, aligned)]
    entries = () if run is None else read_registrations(run, read_end(open_chain(run)))
    rows: list[Detection] = []
    claims: list[Registration] = []
    for path in keys:
        secret = read_key(path)
        bit_counts = read_bit_counts(path) if bits is None else [bits]
        if unmarked is not None:
            in_original = _extract_best([partial(extract, unmarked.weights)], secret, bit_counts)
            if in_original.p_value < _CERTAIN_P:
                raise MarkError(
                    f"{original} has the watermark of {path}; give --original the model from "
                    "before it was marked"
                )
        mark = _extract_best(readers, secret, bit_counts)
        registered = [entry for entry in entries if entry.key == key_digest(secret)]
        first = first_claim(
            [registration for registration in registered if registration.role == "owner"]
        )
        detected = mark.p_value < ALPHA
        if detected and first is not None:
            claims.append(first)
        rows.append(
            Detection(
                key=str(path),
                found=detected,
                bits=mark.bit_count,
                errors=mark.errors,
                p_value=mark.p_value,
                owner=None if first is None else first.name,
                registration=None if first is None else first.number,
            )
        )
    return rows, first_claim(claims)


def _extract_best(
    readers: Sequence[_Reader], secret: bytes, bit_counts: Sequence[int]
) -> OwnerMark:
    """The clearest mark of any reader and any length that fits; its p-value counts all tries."""
    marks, refusal = [], None
    for bits in bit_counts:
        try:
            marks += [read(secret, bits) for read in readers]
        except FlError as error:
            refusal = error
    if refusal is not None and not marks:
        raise refusal
    best = min(marks, key=lambda mark: mark.p_value)
    return replace(best, p_value=min(1.0, best.p_value * len(marks)))


def trace_copies(model: Path, run: Path) -> dict[int, tuple[Match, ...]]:
    """Compare a model with every copy exported from a run, by the height of the original."""
    pin()
    suspect, reference = load(model), open_chain(run)
    end = read_end(reference)
    copies = [each for each in read_registrations(run, end) if each.role == "copy"]
    if not copies:
        raise MarkError(
            f"no copy has been exported from {run}; use tclearn export-model RUN --for MEMBER"
        )
    secret = read_key(run / MARKS_FOLDER / KEY_FILE)
    if any(registration.key != key_digest(secret) for registration in copies):
        raise MarkError(f"{run / MARKS_FOLDER / KEY_FILE} is not the key of the copies")
    exported = sorted({(registration.height, registration.name) for registration in copies})
    matches: dict[int, tuple[Match, ...]] = {}
    for height in sorted({height for height, _ in exported}):
        file = recorded_model(reference, height).file
        if read_model_spec(file) != suspect.spec:
            raise MarkError(f"{model} and the models of {run} have different architectures")
        original = from_bytes(suspect.spec, file)
        members = [name for at, name in exported if at == height]
        aligned = align_units(original, suspect.weights)
        matches[height] = trace(original, aligned, secret, members, len(exported))
    return matches


def _write_registered(
    files: dict[Path, bytes], run: Path, end: ChainState, entry: Registration, signer: Signer
) -> Registration:
    """Write a marked model and register it; none is written if another process has the run."""
    with RunDirectory(run) as directory:
        directory.lock()
        write_new(files)
        return register(run, end, entry, signer)
