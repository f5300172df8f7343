"""Level L4: the validation behind every recorded verdict is run again, and the two are compared.

A verdict is a function of the candidate's file, G, the hospital's L and its bar, and the bar is a
function of the chain. All hospitals judge honestly, poisoners and twins included, so that a verdict
that differs was not given by this program, or not on this candidate. Signatures, and whether the
verdicts suffice, are the work of the levels below.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tclearn.consensus.statements import (
    NO_CANDIDATE,
    REASON_DEADLINE,
    Proposal,
    Statement,
    Verdict,
)
from tclearn.crypto.errors import ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import WeightsError
from tclearn.fl.validate import Reason, Validation
from tclearn.ledger.audit.chains import ConvictionScope
from tclearn.ledger.audit.target import BLOBS_FOLDER, ledger_size
from tclearn.ledger.errors import BlobError, Violation
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.recall import RECALL_PENDING
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.reputation import REFUSED
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.hospital.validation import (
    COMBINED_REASON,
    DIRECTION_REASON,
    END_REASON,
    PENDING_REASON,
    SUM_REASON,
)
from tclearn.simulation.coalition.learning.committed_data import CommittedData
from tclearn.simulation.coalition.learning.judge import stated_scores
from tclearn.simulation.runs.inputs import RunInputs
from tclearn.simulation.runs.walk import BrokenBlock, ChainStep, walk

from .report import Progress, ReplayReportBuilder
from .signers import Signers
from .validation_cache import ThresholdsByHospital, ValidationCache


@dataclass(frozen=True, slots=True)
class Assessment:
    """The content of a verdict."""

    accept: bool
    reason: str
    scores: tuple[tuple[str, int], ...] = ()
    """Measurements behind it, in millionths, sorted by name."""

    def __str__(self) -> str:
        scores = "".join(f", {name} {score}" for name, score in self.scores)
        return f"{'accept' if self.accept else 'reject'}, {self.reason}{scores}"


_ABSENT = Assessment(accept=False, reason=REASON_DEADLINE)
"""The verdict on a candidate that did not arrive in time."""


def revalidate(
    run: Path,
    replicas: Sequence[Path],
    inputs: RunInputs,
    tally: ReplayReportBuilder,
    progress: Progress,
    scope: ConvictionScope,
) -> None:
    """Judge the candidates of some replicas again, height by height.

    Memory holds, for each replica, one block and a bar per hospital.

    Args:
        run: The run.
        replicas: The ledger directories of replicas with the genesis of ``inputs``.
        inputs: The inputs of the run.
        tally: Collects the findings and counters.
        progress: Receives the bytes of ledger that were read, and their total.
        scope: The hospitals that the chain may convict.
    """
    blobs = BlobStore(run / BLOBS_FOLDER)
    cache = ValidationCache(inputs.judges, inputs.coalition.plan, blobs)
    total = ledger_size(replicas)
    signers: dict[str, Signers] = {}
    signers |= {each.name: Signers(scope, signers) for each in replicas}
    reading = [
        _Replica(run, each, cache, blobs, tally, signers[each.name], inputs.coalition.data)
        for each in replicas
    ]
    done = 0
    while reading:
        cache.forget()
        sizes = [each.advance() for each in reading]
        reading = [each for each, size in zip(reading, sizes, strict=True) if size]
        done += sum(sizes)
        progress("revalidating", done, total)
    tally.counters.validations += cache.validation_count


class _Replica:
    """One replica on its way from block to block, with the bars that its chain sets."""

    def __init__(
        self,
        run: Path,
        directory: Path,
        cache: ValidationCache,
        blobs: BlobStore,
        tally: ReplayReportBuilder,
        signers: Signers,
        data: CommittedData | None,
    ) -> None:
        self._run = run
        self._name = directory.name
        self._steps = walk(directory)
        self._cache = cache
        self._blobs = blobs
        self._tally = tally
        self._signers = signers
        self._data = data
        self._bars: ThresholdsByHospital = cache.first_bars()

    def advance(self) -> int:
        """Judge the next block; the bytes it has, 0 where there is nothing more to judge."""
        match next(self._steps, None):
            case None:
                return 0
            case BrokenBlock(height=height, violation=violation):
                return self._stop(height, f"the block is invalid ({violation.code})")
            case ChainStep() as step:
                self._signers.follow(step)
                if not self._follow_data(step):
                    return 0
                self._judge(step)
                return step.size_bytes if self._raise_bars(step) else 0

    def _follow_data(self, step: ChainStep) -> bool:
        """Where G and L change, set the thresholds for a block; whether they are known."""
        if self._data is not None and step.before is not None:
            try:
                self._bars = self._cache.follow(self._data, step.before)
            except (BlobError, WeightsError):
                self._stop(step.after.height, "an accepted model cannot be read")
                return False
        return True

    def _stop(self, height: int, reason: str) -> int:
        self._tally.leave(f"{self._name}: not revalidated from height {height} on: {reason}")
        return 0

    def _judge(self, step: ChainStep) -> None:
        body = step.block.core.body
        if isinstance(body, ModelCandidate) and not self._check_claim(step, body):
            return
        for seal in step.block.seal.verdicts:
            expected = None if step.before is None else self._expected(step, step.before, seal)
            if expected is None:
                self._tally.counters.verdicts_skipped += 1
                continue
            self._tally.counters.verdicts += 1
            scores = tuple(each for each in seal.scores if not each[0].startswith(REFUSED))
            recorded = Assessment(seal.accept, seal.reason, scores)
            if recorded != expected:
                correct = f"{seal.node}: {expected}"
                self._report_finding(
                    step, "VERDICT_DIFFERS", correct, str(recorded), (seal.node, Verdict)
                )

    def _check_claim(self, step: ChainStep, candidate: ModelCandidate) -> bool:
        """Compare the recorded score on G; whether the candidate can be judged at all.

        A claim that was refused for being false is a record of what happened, and no fault of it.
        """
        try:
            score = self._cache.global_score(candidate)
        except BlobError as error:
            self._tally.counters.verdicts_skipped += len(step.block.seal.verdicts)
            path = self._blobs.path(candidate.model.file)
            actual = str(error) if path.exists() else "nothing"
            self._report_finding(
                step, "CANDIDATE_UNREADABLE", f"the model in {self._relative(path)}", actual
            )
            return False
        refused = step.block.core.type is RecordType.REJECTED and any(
            seal.reason == Reason.GLOBAL_CLAIM for seal in step.block.seal.verdicts
        )
        if score is not None and score != candidate.global_score and not refused:
            stated = f"{candidate.global_score} ppm"
            leader = step.block.core.proposer
            signed = None if leader is None else (leader, Proposal)
            self._report_finding(
                step, "CLAIM_DIFFERS", f"a score on G of {score} ppm", stated, signed
            )
        return True

    def _is_sum(self, before: ChainState, candidate: ModelCandidate) -> bool | None:
        """Where norms are proven: whether the candidate is the proven sum; None if unreadable."""
        try:
            return self._cache.is_sum(before, candidate)
        except (BlobError, WeightsError, ProofError):
            return None  # a finding of level L3

    def _expected(
        self, step: ChainStep, before: ChainState, seal: VerdictSeal
    ) -> Assessment | None:
        """The correct verdict of the signer; None if the run does not determine it."""
        if seal.candidate == NO_CANDIDATE:
            return _ABSENT
        body = step.block.core.body
        match body:
            case ModelCandidate():
                bar = self._bars.get(seal.node)
                if bar is None or seal.candidate != candidate_digest(body):
                    return None  # a finding of level L2
                if seal.reason == COMBINED_REASON:
                    return None  # single updates are not kept; a replay has them again
                is_sum = self._is_sum(before, body)
                if not is_sum:
                    return None if is_sum is None else Assessment(accept=False, reason=SUM_REASON)
                validation = self._cache.validation(seal.node, body, bar)
                return _assessment(self._cache.guarded(validation, body, before), before)
            case EndCandidate():
                if seal.candidate != candidate_digest(body):
                    return None  # a finding of level L2
                if seal.reason in (PENDING_REASON, RECALL_PENDING):
                    return None  # the ledger does not show which evidence a hospital held
                end = EndCandidate(step.after.height, before.accepted_count, before.model.tensors)
                return Assessment(body == end, "ok" if body == end else END_REASON)
            case CollectionCandidate() if self._cache.has_false_direction(before, body):
                return Assessment(accept=False, reason=DIRECTION_REASON)
            case CollectionCandidate():
                return None  # what a member's packets hold is for it alone; a replay has them again
            case _:
                return None  # notices: what a hospital knew of others is not on the ledger

    def _raise_bars(self, step: ChainStep) -> bool:
        """Follow the chain; whether the bars for the next candidate are known."""
        core = step.block.core
        try:
            if core.type is RecordType.ROLL_BACK:
                self._bars = self._cache.after(self._bars, step.after)
            if isinstance(core.body, ModelCandidate):
                self._bars = self._cache.tried(self._bars, core.body)
            if core.type is RecordType.ACCEPTED and isinstance(core.body, ModelCandidate):
                self._bars = self._cache.raised(self._bars, core.body)
        except (BlobError, WeightsError):
            reason = f"the current model from height {core.height} on cannot be read"
            self._stop(core.height + 1, reason)
            return False
        return True

    def _report_finding(
        self,
        step: ChainStep,
        code: str,
        expected: str,
        actual: str,
        signed: tuple[NodeId, type[Statement]] | None = None,
    ) -> None:
        """Report a difference, and convict the hospital if it has signed the verdict."""
        self._tally.find(
            "L4",
            Violation(code, expected, actual),
            node=self._name,
            height=step.after.height,
            file=self._relative(step.file),
            offset=step.offset,
            culprits=(signed[0],) if signed is not None and self._signers.answers(*signed) else (),
        )

    def _relative(self, path: Path) -> str:
        return str(path.relative_to(self._run))


def _assessment(validation: Validation, before: ChainState) -> Assessment:
    with_thresholds = before.genesis.format.verdicts_state_thresholds
    stated = stated_scores(validation) if with_thresholds else validation.scores
    scores = tuple(sorted(stated.items()))
    return Assessment(validation.accept, validation.reason.value, scores)
