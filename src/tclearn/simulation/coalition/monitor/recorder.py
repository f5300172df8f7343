"""Collects the rows of the result tables during a run."""

from collections.abc import Callable, Mapping, Sequence

from tclearn.consensus.statements import Statement, Verdict
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.notice import Action, MembershipNotice, Notice, summary

from ..learning.update_log import UpdateLog
from ..outcome import RoundRow, VerdictRow


class Recorder:
    """Collects the rows of a run's tables."""

    def __init__(
        self, loss_of: Callable[[ModelCandidate], float | None], member_count: int
    ) -> None:
        """Take the observer's measure of loss on G, and the number of founders."""
        self._member_count = member_count
        self._loss_of = loss_of
        self.rounds: dict[int, RoundRow] = {}
        """By height, as first recorded."""
        self.verdicts: list[VerdictRow] = []
        """In the order given."""
        self.updates = UpdateLog()
        """The submitted updates."""
        self._lies: dict[str, set[str]] = {}
        self._suspicions: dict[str, set[str]] = {}

    def said(self, instance: str, statement: Statement, time_us: int) -> None:
        """Keep a verdict."""
        match statement:
            case Verdict():
                scores = dict(statement.scores)
                row = VerdictRow(
                    statement.slot,
                    instance,
                    statement.accept,
                    statement.reason,
                    scores.get("global"),
                    scores.get("local"),
                    time_us,
                )
                self.verdicts.append(row)
            case _:
                pass  # only verdicts have a table

    def appended(self, block: Block, time_us: int, round_count: int) -> RoundRow | None:
        """Keep a block and the rounds so far; its row, if it is the first at its height."""
        height = block.core.height
        if height in self.rounds:
            return None
        body = block.core.body
        loss = self._loss_of(body) if isinstance(body, ModelCandidate) else None
        self.updates.recorded(block)
        row = _round_row(block, loss, time_us, self._member_count, round_count)
        self.rounds[height] = row
        if block.core.type is RecordType.MEMBERSHIP and isinstance(body, MembershipNotice):
            self._member_count += _MORE.get(body.action, 0)
        return row

    def accuse(self, node: str, lie: str) -> None:
        """Record a violation once, however many hospitals have seen it."""
        self._lies.setdefault(node, set()).add(lie)

    def suspect(self, nodes: Sequence[str], instance: str) -> None:
        """Record that an instance suspects one of some nodes."""
        self._suspicions.setdefault(" or ".join(nodes), set()).add(instance)

    @property
    def suspected(self) -> Mapping[str, tuple[str, ...]]:
        """By suspect, or group of suspects, the instances that suspect it, sorted."""
        return {nodes: tuple(sorted(by)) for nodes, by in sorted(self._suspicions.items())}

    @property
    def accused(self) -> Mapping[str, int]:
        """The number of proven violations, by node, sorted."""
        return {node: len(lies) for node, lies in sorted(self._lies.items())}


_MORE = {Action.JOIN: 1, Action.LEAVE: -1}


def _subject_of(block: Block) -> str:
    body = block.core.body
    if isinstance(body, EndCandidate) and block.core.type is RecordType.REJECTED:
        return "end of the ledger"
    return summary(body) if isinstance(body, Notice) else ""


def _round_row(
    block: Block, loss: float | None, time_us: int, member_count: int, round_count: int
) -> RoundRow:
    body = block.core.body
    model = body if isinstance(body, ModelCandidate) else None
    summed = body if isinstance(body, ModelCandidate | CollectionCandidate) else None
    reasons: dict[str, int] = {}
    for verdict in block.seal.verdicts:
        if not verdict.accept:
            reasons[verdict.reason] = reasons.get(verdict.reason, 0) + 1
    return RoundRow(
        block.core.height,
        block.core.type,
        block.core.proposer or "",
        () if summed is None else tuple(entry.author for entry in summed.updates),
        None if model is None else model.global_score,
        loss,
        sum(verdict.accept for verdict in block.seal.verdicts),
        dict(sorted(reasons.items())),
        len(block.seal.votes),
        time_us,
        _subject_of(block),
        member_count,
        () if model is None else tuple(sorted(model.outranked)),
        round_count,
    )
