"""The summary of a run, ``run.json``, as typed values, and the list of its parts.

A feature adds a field to `Summary` and an entry to `PARTS`. Its module in `summary_parts` holds the
rest: the type of the value, its measurement and its lines. The field's mark `DependsOn` tells an
audit when it must reproduce the value. G is the shared validation set, L is a hospital's local
validation set, and T is the test set.

Nothing proves a summary: `tclearn audit` has a reader of its own and compares it with the ledgers.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from functools import cache
from pathlib import Path
from typing import Annotated, Any, Final

from pydantic import TypeAdapter, ValidationError

from tclearn.fl.row_counts import RowCounts
from tclearn.ledger.audit.summary import SUMMARY_FILE, SUMMARY_SIZE_MAX
from tclearn.ledger.storage.durability import is_absent, read_regular

from ..coalition.accounts import Accounts, CapturedCommittee, Disagreement
from ..engine.findings import Invariant, Status
from ..screening.result import Screening
from .errors import ReportError
from .measurements import lazy
from .stored.sentences import read_violation_slot
from .summary_parts import backdoor, held_out, rounds
from .summary_parts.accounts import capture_rows, loss_rows
from .summary_parts.cheats import (
    Cheats,
    cheat_rows,
    false_ciphertext_rows,
    measure_false_ciphertexts,
)
from .summary_parts.defences import (
    SearchResult,
    bound_rows,
    measure_bounds,
    measure_search,
    search_rows,
)
from .summary_parts.dependence import DependsOn, Entry
from .summary_parts.dosing import DosingBaselines, dosing_rows, measure_dosing
from .summary_parts.gain import Gain, gain_rows
from .summary_parts.guide import GuideResult, guide_rows, measure_guide
from .summary_parts.norm_proofs import NormProofs, measure_proofs, proof_rows
from .summary_parts.part import Lines, SummaryPart, WireBytes
from .summary_parts.performance import Performance, performance_rows
from .summary_parts.privacy import PrivacySummary, measure_privacy, privacy_rows
from .summary_parts.public_rows import PublicRows, measure_public_rows, public_row_lines
from .summary_parts.read_only import ReadOnlyPeriod, measure_read_only, read_only_rows
from .summary_parts.recall_metrics import Drill, drill_rows
from .summary_parts.records import RecordsResult, record_rows
from .summary_parts.rounds import Loss, Score
from .summary_parts.screening import screening_rows
from .summary_parts.selection import SelectionResult, measure_selection, selection_rows
from .summary_parts.shortening import Shortening, measure_shortening, shortening_rows
from .summary_parts.sizes import Dimensions, measure_dimensions, measure_row_counts, row_count_rows
from .summary_parts.transport import transport_rows
from .summary_parts.weights import measure_weights, weight_rows

RUNNING: Final = "running"
"""The status of a run that is in progress, or was killed."""
FAILED: Final = "failed"
"""The status of a run that ended with an error."""


@dataclass(frozen=True, slots=True)
class Signatures:
    """How hospitals sign."""

    algorithm: str
    """The signature algorithm, such as ``ML-DSA-65``."""
    provider: Annotated[str, DependsOn.PROCESS]
    """The library that computes the signatures."""


@dataclass(frozen=True, slots=True)
class ReplicaEnd:
    """The last block of a replica."""

    height: int
    chain_head: str
    """The core hash of the last block, in hexadecimal."""


@dataclass(frozen=True, slots=True)
class InvariantResult:
    """The status of an invariant."""

    verdict: str
    """``held``, ``violated`` or ``undecided``."""
    expected: str
    """The verdict that the scenario's author expects, or ``any``."""
    reason: Annotated[str, DependsOn.BLOCKS | DependsOn.WORDING]
    """The reason for the verdict; for a violation, it names the event."""
    time_us: Annotated[int | None, DependsOn.BLOCKS] = None
    """Simulated time of the violation."""

    @property
    def slot(self) -> int | None:
        """The slot of the violation; None if its reason names none.

        Summaries store it only there. The time does not tell it, because hospitals may be in
        different slots at once.
        """
        return None if self.time_us is None else read_violation_slot(self.reason)

    @property
    def as_expected(self) -> bool:
        """Whether the verdict is the one that the scenario's author expects."""
        return self.expected in (self.verdict, Status.ANY)


@dataclass(frozen=True, slots=True, kw_only=True)
class Summary:
    """One run. Unknown values are None, such as the results of a run that is in progress."""

    status: Annotated[str, DependsOn.INPUTS]
    """``running``, ``failed``, or why the run stopped: `simulation.engine.findings.Ending`."""
    scenario: Annotated[str | None, DependsOn.INPUTS] = None
    seed: Annotated[int | None, DependsOn.INPUTS] = None
    """The master seed."""
    started: Annotated[str | None, DependsOn.PROCESS] = None
    """The time at which the run was started, in ISO 8601 format."""
    environment: Annotated[Mapping[str, str] | None, DependsOn.PROCESS] = None
    """Versions and kernels on which results depend, by name."""
    sources: Annotated[str | None, DependsOn.PROCESS] = None
    """Digest of the sources of tclearn."""
    signatures: Annotated[Signatures | None, DependsOn.INPUTS] = None
    chain_id: Annotated[str | None, DependsOn.BLOCKS] = None
    """Core hash of the genesis."""
    sites: Annotated[Mapping[str, str] | None, DependsOn.INPUTS] = None
    """By hospital, the name of its site in the data, unless all sites are named like them."""
    repeat: Annotated[str | None, DependsOn.PROCESS] = None
    """The command that reproduces the run."""
    notes: Annotated[tuple[str, ...] | None, DependsOn.PROCESS] = None
    """Notes on settings that had no effect, were not checked or were dropped, and on columns of
    the data that may spoil the result."""
    replicas: Annotated[Mapping[str, ReplicaEnd] | None, DependsOn.BLOCKS] = None
    """Where each replica ends, by its folder."""
    reason: Annotated[str | None, DependsOn.BLOCKS | DependsOn.WORDING] = None
    """Why the run failed, or why it stopped early without being interrupted."""
    as_expected: Annotated[bool | None, DependsOn.INPUTS] = None
    """Whether every invariant came out as the scenario's author expects."""
    warnings: Annotated[
        tuple[str, ...] | None, DependsOn.BLOCKS | DependsOn.BASELINES | DependsOn.WORDING
    ] = None
    """Warnings about problems that the invariants do not show."""
    outages: Annotated[tuple[str, ...] | None, DependsOn.BLOCKS | DependsOn.WORDING] = None
    """A description of each crash, partition, firewall, delay and dead link."""
    verdicts: Annotated[Mapping[str, InvariantResult], DependsOn.INPUTS] = field(
        default_factory=dict
    )
    """The status of each invariant; empty until the run stops."""
    disagreement: Annotated[Disagreement | None, DependsOn.BLOCKS] = None
    """What a violation of agreement means; None without one, or if the run did not record it."""
    captured: Annotated[tuple[CapturedCommittee, ...] | None, DependsOn.BLOCKS] = None
    """The voting committees in which faulty hospitals had enough seats to break the run."""
    accepted: Annotated[int | None, DependsOn.BLOCKS] = None
    """Models accepted."""
    rejected: Annotated[int | None, DependsOn.BLOCKS] = None
    """Rounds whose candidate was rejected or never came."""
    without_candidate: Annotated[int | None, DependsOn.BLOCKS] = None
    """The rounds among `rejected` that had no candidate; None if the run did not count them."""
    accounts: Annotated[Accounts | None, DependsOn.BLOCKS] = None
    """Why rounds were lost, and what each hospital and fault did; None if not recorded."""
    dimensions: Annotated[Dimensions | None, DependsOn.INPUTS] = None
    """The sizes of the data and of the model."""
    proofs: Annotated[NormProofs | None, DependsOn.BLOCKS] = None
    """The norm proofs, if the scenario has them."""
    weights: Annotated[str | None, DependsOn.INPUTS] = None
    """The weight of an update in a `fedavg` round: its ``rows``, or ``equal``. A custom rule
    receives the updates with equal weights, and may weight them itself."""
    guide: Annotated[GuideResult | None, DependsOn.BLOCKS] = None
    """The guided steps, if the scenario has a guide."""
    selection: Annotated[SelectionResult | None, DependsOn.BLOCKS] = None
    """Whose updates were left out, if the scenario has selection."""
    shortened: Annotated[Shortening | None, DependsOn.BLOCKS] = None
    """The honest hospitals whose updates selection has shortened a lot, if there are any."""
    global_score: Annotated[Score | None, DependsOn.FINAL_MODEL] = None
    """The scores of the first and the final model on the shared validation set G."""
    global_loss: Annotated[Loss | None, DependsOn.BLOCKS] = None
    """The losses of the first and the final model on the shared validation set G."""
    test_score: Annotated[
        Mapping[str, Annotated[int, DependsOn.BASELINES]] | None,
        DependsOn.INPUTS,
        Entry("coalition", DependsOn.FINAL_MODEL),
    ] = None
    """The scores on the test set T, in millionths, of the coalition's model and the baselines."""
    test_score_name: Annotated[str | None, DependsOn.INPUTS] = None
    """The name of the test metric, such as `c-index`; None for an accuracy or a policy's return."""
    unscored: Annotated[tuple[str, ...] | None, DependsOn.INPUTS] = None
    """The hospitals whose local validation set L gives no score, so that they used G alone."""
    test_recalls: Annotated[Mapping[str, int] | None, DependsOn.FINAL_MODEL] = None
    """The model's recall of each class on T, in millionths."""
    performance: Annotated[Performance | None, DependsOn.INPUTS] = None
    """The scores on T by site, with their intervals and the baselines."""
    gain: Annotated[Gain | None, DependsOn.FINAL_MODEL | DependsOn.BASELINES] = None
    """The final model against the hospitals' own, at each site if they are sites."""
    public_rows: Annotated[PublicRows | None, DependsOn.INPUTS] = None
    """The origin of the rows that every hospital holds."""
    certified: Annotated[Mapping[str, int] | None, DependsOn.FINAL_MODEL] = None
    """By number of hospitals, the share of T that is correct for any last updates of theirs."""
    trigger_success: Annotated[int | None, DependsOn.FINAL_MODEL] = None
    """The success rate of a backdoor on the patients that it targets, in millionths."""
    trigger_control: Annotated[int | None, DependsOn.BASELINES] = None
    """The success rate of the same trigger on the `pooled` baseline, which nobody attacked."""
    trigger_at_cut_off: Annotated[
        tuple[int, Annotated[int | None, DependsOn.BASELINES]] | None, DependsOn.FINAL_MODEL
    ] = None
    """With two classes, a trigger's success rate and its control at each model's cut-off."""
    drill: Annotated[Drill | None, DependsOn.BLOCKS] = None
    """The recalls, if hospitals examine accepted models."""
    read_only: Annotated[tuple[ReadOnlyPeriod, ...] | None, DependsOn.BLOCKS] = None
    """When hospitals reached no quorum, with `protocol.read_only_after`."""
    bounds: Annotated[tuple[float, ...] | None, DependsOn.BLOCKS] = None
    """The adaptive norm bound in each round."""
    search: Annotated[SearchResult | None, DependsOn.BLOCKS] = None
    """The result of the search for a poisoner."""
    privacy: Annotated[PrivacySummary | None, DependsOn.INPUTS] = None
    """The privacy loss, if updates are noised."""
    accused: Annotated[Mapping[str, int] | None, DependsOn.BLOCKS] = None
    """By node, how many of its lies its own signatures prove."""
    suspected: Annotated[Mapping[str, tuple[str, ...]] | None, DependsOn.BLOCKS] = None
    """The hospitals suspected of false decryption shares, with those that suspect them."""
    quarantined_honest: Annotated[tuple[str, ...] | None, DependsOn.BLOCKS] = None
    """Hospitals that were quarantined though they neither lied nor poisoned."""
    simulated_us: Annotated[int | None, DependsOn.BLOCKS] = None
    """Simulated time of the last event."""
    trace_events: Annotated[int | None, DependsOn.BLOCKS] = None
    """Lines in the trace."""
    trace_digest: Annotated[str | None, DependsOn.BLOCKS] = None
    """SHA-256 of the trace."""
    chain_head: Annotated[str | None, DependsOn.BLOCKS] = None
    """Core hash of the last block, at the first hospital that is correct."""
    screening: Annotated[Screening | None, DependsOn.BLOCKS] = None
    """How screening the test set went, where the scenario asks for it."""
    dosing: Annotated[DosingBaselines | None, DependsOn.FINAL_MODEL] = None
    """The baselines of a dosing policy."""
    wire: Annotated[WireBytes | None, DependsOn.BLOCKS] = None
    """The traffic that an outsider can read, if the transport is encrypted."""
    cheats: Annotated[Cheats | None, DependsOn.BLOCKS] = None
    """The measured success of one malicious member against the threshold key, if the run has
    one."""
    false_ciphertexts: Annotated[Mapping[str, tuple[int, ...]] | None, DependsOn.BLOCKS] = None
    """By author, the rounds in which a leader refused its ciphertexts."""
    rows: Annotated[RowCounts | None, DependsOn.INPUTS] = None
    """What became of the data's rows, if they come from files or some never arrived. The number of
    withdrawn rows is rounded up to tens, at the expense of the number of used rows."""
    records: Annotated[RecordsResult | None, DependsOn.BLOCKS] = None
    """The gain from arrivals and the cost of unlearning, if the scenario has either."""
    resumed_at: Annotated[tuple[int, ...] | None, DependsOn.BLOCKS] = None
    """In older runs with resume points: the heights from which the run was resumed."""
    resumed_in: Annotated[tuple[Mapping[str, str], ...] | None, DependsOn.PROCESS] = None
    """The environments in which the run was resumed, other than `environment`."""
    shared: Annotated[bool | None, DependsOn.INPUTS] = None
    """True in a copy that `tclearn share` wrote."""

    @property
    def has_disagreement(self) -> bool:
        """Whether honest hospitals decided differently."""
        agreement = self.verdicts.get(Invariant.AGREEMENT)
        return agreement is not None and agreement.verdict == Status.VIOLATED

    @property
    def has_fork(self) -> bool:
        """Whether honest replicas differ; without `disagreement`, whether they may."""
        if self.disagreement is None:
            return self.has_disagreement
        return self.disagreement.is_recorded

    @property
    def unexpected(self) -> Mapping[str, InvariantResult]:
        """The invariants that did not come out as the scenario's author expects."""
        return {name: result for name, result in self.verdicts.items() if not result.as_expected}

    @property
    def beginning(self) -> "Summary":
        """The summary before the first round."""
        return Summary(
            status=RUNNING,
            scenario=self.scenario,
            seed=self.seed,
            started=self.started,
            environment=self.environment,
            sources=self.sources,
            signatures=self.signatures,
            chain_id=self.chain_id,
            sites=self.sites,
            repeat=self.repeat,
            notes=self.notes,
            unscored=self.unscored,
        )

    def as_json(self) -> dict[str, Any]:
        """Return the content of ``run.json``; unknown values are omitted, except the replicas."""
        document = json.loads(json.dumps(asdict(self)))  # which has lists, and no tuples
        document["verdicts"] = document["verdicts"] or None
        return {
            key: value for key, value in document.items() if value is not None or key == "replicas"
        }


def tally_models(facts: Summary) -> str:
    """Say how many models a run accepted and rejected."""
    return rounds.count_models(
        facts.accepted, facts.rejected, facts.without_candidate, facts.accounts
    )


PARTS: Final[tuple[SummaryPart[Any] | Callable[[Summary], Lines], ...]] = (
    SummaryPart("warnings", lazy.measure_warnings),
    SummaryPart("dimensions", measure_dimensions),
    lambda facts: rounds.model_rows(tally_models(facts), facts.global_score),
    SummaryPart("accounts", lambda run: run.outcome.accounts, loss_rows),
    SummaryPart("captured", lambda run: run.outcome.captured or None, capture_rows),
    SummaryPart("outages", rounds.measure_outages, rounds.outage_rows),
    SummaryPart("unscored", describe=rounds.unscored_rows),  # known before the first round
    SummaryPart("proofs", measure_proofs),
    lambda facts: proof_rows(facts.proofs, is_guided=facts.guide is not None),
    SummaryPart("guide", measure_guide, guide_rows),
    SummaryPart("weights", measure_weights, weight_rows),
    SummaryPart("selection", measure_selection, selection_rows),
    SummaryPart("shortened", measure_shortening, shortening_rows),
    SummaryPart("screening", describe=screening_rows),  # an audit cannot repeat its measurement
    SummaryPart("test_score", held_out.measure_scores),
    SummaryPart("test_score_name", held_out.name_score),
    SummaryPart("test_recalls", held_out.measure_recalls),
    lambda facts: held_out.score_rows(
        facts.test_score,
        facts.test_score_name,
        facts.test_recalls,
        is_guided=facts.guide is not None,
        has_sites=bool(facts.gain and facts.gain.sites),
    ),
    SummaryPart("gain", lazy.measure_gain, gain_rows),
    SummaryPart("performance", lazy.measure_performance, performance_rows),
    SummaryPart("rows", measure_row_counts, row_count_rows),
    SummaryPart("public_rows", measure_public_rows, public_row_lines),
    SummaryPart("records", lazy.measure_records, record_rows),
    SummaryPart("dosing", measure_dosing, dosing_rows),
    SummaryPart("certified", held_out.measure_certified, held_out.certified_rows),
    SummaryPart("bounds", measure_bounds, bound_rows),
    SummaryPart("search", measure_search, search_rows),
    SummaryPart("privacy", measure_privacy, privacy_rows),
    SummaryPart("trigger_success", backdoor.measure_success),
    SummaryPart("trigger_control", backdoor.measure_control),
    SummaryPart("trigger_at_cut_off", backdoor.measure_at_cut_off),
    lambda facts: backdoor.backdoor_rows(
        facts.trigger_success, facts.trigger_control, facts.trigger_at_cut_off
    ),
    SummaryPart("drill", lazy.measure_drill, drill_rows),
    SummaryPart("read_only", measure_read_only, read_only_rows),
    SummaryPart("wire", lambda run: run.traffic, transport_rows),
    SummaryPart("false_ciphertexts", measure_false_ciphertexts, false_ciphertext_rows),
    SummaryPart("cheats", lazy.measure_cheats, cheat_rows),
    lambda facts: rounds.time_rows(facts.simulated_us, facts.trace_events),
)
"""The parts of a summary, in the order of their lines. A plain function describes several fields.

Runs, audits, the terminal and reports all follow this list.
"""


@cache
def _reader() -> TypeAdapter[Summary]:
    return TypeAdapter(Summary)


def read_summary_json(run: Path) -> dict[str, Any]:
    """Return ``run.json`` as it is.

    Raises:
        ReportError: There is no such run, or the file is damaged.
    """
    file = run / SUMMARY_FILE
    try:
        if is_absent(file) or run.is_file():
            what = "no directory" if not run.is_dir() else f"no run: it has no {SUMMARY_FILE}"
            raise ReportError(f"{run} is {what}; give the directory of a run, such as runs/NAME")
        document = json.loads(read_regular(file, SUMMARY_SIZE_MAX))
    except OSError as error:
        raise ReportError(f"cannot read {file}: {error.strerror}") from None
    except ValueError, RecursionError:
        raise ReportError(f"{file} is damaged: it is not JSON") from None
    if not isinstance(document, dict) or not isinstance(document.get("status"), str):
        raise ReportError(f"{file} is not the summary of a run: it has no status")
    return document


def parse_summary(stated: Mapping[str, Any], run: Path) -> Summary:
    """Return ``run.json`` with names and types; keys of other versions are ignored.

    Raises:
        ReportError: A value has the wrong type.
    """
    try:
        return _reader().validate_python(stated)
    except ValidationError as error:
        first = error.errors(include_url=False, include_input=False)[0]
        what = f"{'.'.join(map(str, first['loc']))}: {first['msg']}"
        raise ReportError(f"{run / SUMMARY_FILE} is damaged: {what}") from None


def read_summary(run: Path) -> Summary:
    """Read and validate the summary of a run.

    Raises:
        ReportError: There is no such run, or the file is damaged.
    """
    return parse_summary(read_summary_json(run), run)


def read_summary_or_unknown(run: Path) -> Summary:
    """Read the summary of a run; if it is missing or damaged, the status is ``unknown``."""
    try:
        return read_summary(run)
    except ReportError:
        return Summary(status="unknown")
