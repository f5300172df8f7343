"""The rounds of a case as a history, for a sequence diagram."""

from collections.abc import Iterator, Sequence

from tclearn.consensus.messages import Receive
from tclearn.crypto.digest import Digest

from ...history.faults import record_healing, record_partition
from ...history.recorder import Recorder
from ...history.steps import BYZANTINE, History
from ..system import System
from .configurations import Configuration, Round


def record_rounds(rounds: Sequence[Round], values: Sequence[Digest], system: System) -> History:
    """The history of a case, from its opening and its rounds."""
    before, cut = rounds[0].after, tuple[int, ...]()
    names, honest = before.roster.names, before.roster.honest
    twins = (name for index, name in enumerate(names) if index not in honest)
    faulty = dict.fromkeys(twins, BYZANTINE)
    recorder = Recorder(names, faulty, values, system.protocol, system.quorum_sets)
    cuts = [each.faults.cut for each in rounds[1:]]
    # The first round's partition stops the messages of the opening, so it is shown before them.
    for played, next_cut in zip(rounds, [*(cuts[:1] or [()]), *cuts], strict=True):
        recorder.now_us = played.after.now_us
        if next_cut != cut:
            cut = next_cut
            _record_cut(recorder, names, cut)
        for index, step in enumerate(played.steps):
            if step is None:
                continue
            for sender, (*forwarded, last) in _list_arrivals(played, before, index):
                signed = ((each.sender, each.statement) for each in forwarded)
                recorder.receive(names[index], names[sender], last.statement, signed)
            for timer in step.expired_timers:
                recorder.time_out(names[index], timer)
            for outgoing in step.sent:
                recorder.sign(names[index], outgoing.statement)
            if step.state.decided is not None:
                recorder.decide(names[index], step.state.decided)
        before = played.after
    return recorder.finish()


def _record_cut(recorder: Recorder, names: Sequence[str], cut: Sequence[int]) -> None:
    recorder.acknowledge()
    if len(set(cut)) < 2:
        record_healing(recorder)
        return
    sides = list(zip(names, cut, strict=True))
    record_partition(recorder, ([name for name, side in sides if side == n] for n in (0, 1)))


def _list_arrivals(
    played: Round, before: Configuration, receiver: int
) -> Iterator[tuple[int, list[Receive]]]:
    """The sender and the statements of each message that reaches an instance in a round."""
    cut = played.faults.cut
    for sender, parcel in before.mail[receiver] if played.arrived[receiver] else ():
        statements = [event for event in parcel.events if isinstance(event, Receive)]
        if statements and (not cut or cut[sender] == cut[receiver]):
            yield sender, statements
