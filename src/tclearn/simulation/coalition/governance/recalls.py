"""Recalls: a hospital looks for harm in accepted models, requests a rollback, and votes on them.

No decision here reads the scenario's faults, except that an attacker does not report itself.

`examination` measures the harm. G is the shared validation set. A voter supports a recall either
because it has reproduced the evidence (`CHECKED`), or because it trusts the author (`TRUSTED`).
"""

from collections.abc import Iterator
from typing import Final

from tclearn.config.schema.notices import REASON_MAX
from tclearn.config.schema.recalls import RecallSection
from tclearn.fl.attacks.attack import Target
from tclearn.fl.defences.backdoor_detection import implausible_triggers
from tclearn.ledger.data_commitments import UNLEARNING
from tclearn.ledger.format.block import Core, RecordType
from tclearn.ledger.format.notice import Notice, RollBackNotice
from tclearn.ledger.format.recall import CHECKED, TRUSTED, RecallEvidence, RecallGround
from tclearn.ledger.state import ChainState

from ...engine.payload import Compute, Effects, Work
from ..learning.validation.triggers import is_valid_trigger, target_of, trigger_of
from ..state.incarnation import Incarnation
from .examination import Examination, Harm
from .key_watch import KeyWatch


class RecallManager:
    """Finds harm in accepted models, requests rollbacks, and votes on others' recalls."""

    def __init__(self, incarnation: Incarnation, section: RecallSection) -> None:
        self._incarnation = incarnation
        self._section = section
        self._keys = KeyWatch(incarnation)
        targets = incarnation.shared.reported
        self._reports = [
            (report.from_round, target_of(trigger_of(target, 0)))  # rounded as on the ledger
            for report, target in zip(section.reported, targets, strict=True)
            if not report.to or incarnation.node in report.to
        ]
        """The triggers reported to this hospital, each with the round from which it knows it."""
        self._harm: Harm | None = None
        """The finding of the last examination, until a rollback or a refusal closes it."""
        self._examined_round: int | None = None
        """The number of rounds at the last examination; None after a start."""
        self._alarmed = False
        """Whether the trace has an alarm since the last rollback or refusal."""
        self._refused: set[tuple[RecallGround, int]] = set()
        """The ground and target height of each rejected recall of this hospital; none is
        repeated."""

    def settle(self, core: Core) -> None:
        """Process a new block."""
        self._keys.settle(core)
        match core.type, core.body:
            case RecordType.ROLL_BACK, _:
                self._harm, self._alarmed = None, False
            case _, RollBackNotice(recall=RecallEvidence(ground=ground)) as notice:
                if notice.author == self._incarnation.node:
                    self._harm, self._alarmed = None, False
                    self._refused.add((ground, notice.height))
            case _:
                pass

    # As the author

    def examine(self, state: ChainState) -> Effects:
        """Look for harm in the current model, if that is due or the hospital has restarted.

        Return the effect that spends the simulated time for it.
        """
        incarnation = self._incarnation
        count = state.round_count
        slot = state.height + 1
        due = count % self._section.every == 0 or count >= state.genesis.round_count
        # An open finding is renewed, because voters repeat it on their newest G.
        due = due or self._examined_round is None or self._harm is not None
        if not due or count == self._examined_round or not incarnation.has_vote:
            return ()
        self._examined_round, self._harm = count, None
        if incarnation.trainer.attacks(slot) or len(state.models) == 1:
            return ()
        examination = Examination(incarnation, self._section, state.models)
        self._harm = next(filter(self._is_new, self._find_harms(examination, state)), None)
        needed_us = incarnation.shared.costs.validate_us(examination.sample_count)
        return (Compute({Work.VALIDATE: needed_us}, "examined", slot),)

    def _find_harms(self, examination: Examination, state: ChainState) -> Iterator[Harm | None]:
        """Yield the result of each search: loss on G, backdoors, and then loss on local data.

        Harms that every voter can check come first. Loss precedes backdoors, because a broken model
        obeys triggers too.
        """
        if "harm" in self._section.watch:
            yield examination.global_harm()
        yield from map(examination.backdoor, self._suspected_triggers(state))
        if "harm" in self._section.watch:
            yield examination.local_harm()

    def _suspected_triggers(self, state: ChainState) -> list[Target]:
        """Return the triggers to test: reported ones, and implausible ones if it scans."""
        reported = [target for since, target in self._reports if since <= state.round_count + 1]
        if "backdoor" not in self._section.watch:
            return reported
        return reported + implausible_triggers(self._incarnation.data.plan.global_set)

    def _is_new(self, harm: Harm | None) -> bool:
        return harm is not None and (harm.evidence.ground, harm.good.height) not in self._refused

    def request(self, state: ChainState) -> Notice | None:
        """This hospital's request for a new key or a recall, if it has one."""
        if (replacement := self._keys.replacement()) is not None:
            self._alarm(RecallGround.LEAKED_KEY, state)
            return replacement
        harm = next(filter(self._is_new, (self._keys.harm(state.models), self._harm)), None)
        if harm is None:
            return None
        self._alarm(harm.evidence.ground, state)
        good, reason = harm.good, self._reason(harm.evidence)
        return RollBackNotice(
            self._incarnation.node, good.height, good.model.tensors, reason, recall=harm.evidence
        )

    def _alarm(self, ground: RecallGround, state: ChainState) -> None:
        if not self._alarmed:
            self._incarnation.note("alarm", ground=ground.value, height=state.height)
        self._alarmed = True

    def _reason(self, evidence: RecallEvidence) -> str:
        if evidence.trigger is None:
            return f"the model {_REASONS[evidence.ground]}"
        shared = self._incarnation.shared
        target = target_of(evidence.trigger)
        values = ", ".join(
            f"{shared.feature_names[at]} = {value:g}" for at, value in target.trigger
        )
        reason = f"the model answers {shared.class_names[target.label]} when {values}"
        return reason.encode()[:REASON_MAX].decode(errors="ignore")

    @property
    def fallback_height(self) -> int | None:
        """The height of the last good model, while this hospital's recall is undecided."""
        return None if self._harm is None else self._harm.good.height

    # As a voter

    def support(self, notice: RollBackNotice, state: ChainState) -> str | None:
        """The basis on which this hospital votes for a recall; None if it votes against."""
        evidence = notice.recall
        if evidence is None or notice.reason == UNLEARNING:  # that reason selects other rules
            return None
        models = tuple(model for model in state.models if model.height <= evidence.tested)
        examination = Examination(self._incarnation, self._section, models)
        on_trust = TRUSTED if notice.author in self._section.trust else None
        match evidence.ground:
            case RecallGround.BACKDOOR:
                trigger = evidence.trigger
                if trigger is None or not is_valid_trigger(self._incarnation.data.plan, trigger):
                    return None
                if not _is_same(examination.backdoor(target_of(trigger)), notice):
                    return None
                # Clean models obey some inputs, too: the effect alone does not prove a backdoor.
                return (
                    CHECKED if target_of(trigger) in self._suspected_triggers(state) else on_trust
                )
            case RecallGround.GLOBAL_HARM:
                return CHECKED if _is_same(examination.global_harm(), notice) else None
            case RecallGround.LOCAL_HARM:
                return CHECKED if examination.confirms_harm(notice.height) else on_trust
            case RecallGround.LEAKED_KEY:
                disowns = self._keys.may_disown(notice.author, evidence.tested)
                return TRUSTED if disowns and models[-2].height == notice.height else None


_REASONS: Final = {
    RecallGround.GLOBAL_HARM: "is less accurate on G than an earlier model",
    RecallGround.LOCAL_HARM: "is less accurate on our patients than an earlier model",
    RecallGround.LEAKED_KEY: "contains an update that was forged with our former key",
}


def _is_same(harm: Harm | None, notice: RollBackNotice) -> bool:
    return harm is not None and (harm.good.height, harm.evidence) == (notice.height, notice.recall)
