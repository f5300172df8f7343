"""A hospital can prove its votes until their block is recorded: one run for each way to fail."""

from dataclasses import replace

import pytest

from tclearn.consensus.allowance import CONFLICTING_MAX
from tclearn.consensus.proofs.certificate import decided_value
from tclearn.consensus.statements import PrePrepare, Verdict, ViewCommit, ViewPrepare
from tclearn.consensus.validity import PROPOSALS_MAX
from tclearn.simulation.coalition.wire.block_builder import proposal_of
from tclearn.simulation.coalition.wire.messages import MissedAnswer, StatementMessage
from tests.support.arbitrary.liar import LIAR, Liar, found
from tests.support.engine import crash, run
from tests.support.storms.storm import SECOND, statement_of

pytestmark = pytest.mark.slow

VICTIM = "hospital-4"
HELPED = ("hospital-1", "hospital-3")
STEADY = {"latency": {"distribution": "constant", "value": "20 ms"}}
FIREWALL = {"kind": "firewall", "senders": [2], "receivers": [4]}


def ended(played):
    return {row.instance for row in played.outcome.instances if row.ended}


@pytest.mark.parametrize(("protocol", "vote"), [("pbft", "view-commit"), ("scp", "confirm")])
def test_votes_outlive_a_crash_of_all_voters_of_whom_one_stays_down(tmp_path, protocol, vote):
    keys = {"protocol": protocol, "network": STEADY, "rounds": 1, "time_limit": "2 min"}
    absence = crash(VICTIM, 1, 20 * SECOND)
    votes = run(tmp_path / "first", faults=[absence], **keys).lines(vote)
    at_us = 1 + max(line["time_us"] for line in votes if line["slot"] == 1)
    restarts = [crash(name, at_us, 20 * SECOND) for name in ("hospital-2", "hospital-3")]
    played = run(tmp_path, faults=[absence, crash("hospital-1", at_us), *restarts], **keys)
    assert played.lines("append")[0]["time_us"] > 20 * SECOND
    assert played.types == ["accepted", "end"]
    assert len(ended(played)) == 3
    guard = played.folder / "ledger" / "hospital-2" / "signstate"
    assert b"justification" not in guard.read_bytes()


class FloodingPrimary(Liar):
    """Fills its room at the victim, sends the others its true pre-prepare, and falls silent."""

    def replace(self, receivers, message):
        statement = statement_of(message)
        if isinstance(statement, PrePrepare):
            for number in range(CONFLICTING_MAX + 1):
                lie = replace(statement, value=number.to_bytes(32))
                self.send([VICTIM], self.hosts[LIAR].payload.lie(lie, (), again=False))
            self.send(HELPED, message)
            self.is_silent = True
        return self.is_silent


def test_a_flood_of_a_signer_does_not_spoil_the_certificates_of_others(tmp_path):
    liar = FloodingPrimary(found(rounds=2, time_limit="2 min"))
    assert ended(liar.play(tmp_path)) >= {*HELPED, VICTIM}
    assert [instance for instance, reason in liar.refusals if "TOO_MANY" in reason] == [VICTIM]


class FloodingLeader(Liar):
    """Fills the victim's table of drafts, and casts no deciding vote, while the victim is mute."""

    calm_us = None

    def intercept(self, sender, receivers, message):
        if sender == LIAR and getattr(message, "draft", None) and self.calm_us is None:
            self.calm_us = self.clock.now_us + 3 * SECOND
            for number in range(1, PROPOSALS_MAX + 1):
                core = replace(message.draft.core, time_us=message.draft.core.time_us + number)
                draft = replace(message.draft, core=core)
                lie = self.hosts[LIAR].payload.lie(proposal_of(draft), (), again=False)
                self.send([VICTIM], replace(lie, draft=draft), after_us=1000)
        if self.calm_us is None:
            return False
        if self.clock.now_us > self.calm_us:
            return sender == LIAR
        if sender == LIAR:
            return message.slot != 2 or decided_value(statement_of(message)) is not None
        return sender == VICTIM


def test_a_hospital_that_has_decided_without_the_draft_halts_nobody(tmp_path):
    world = found(rounds=2, protocol={"name": "scp"}, faults=[FIREWALL], time_limit="2 min")
    liar = FloodingLeader(world)
    played = liar.play(tmp_path)
    early = [line for line in played.lines("externalize", VICTIM) if line["time_us"] < liar.calm_us]
    assert early[-1]["slot"] == 2
    assert ended(played) >= {*HELPED, VICTIM}


class LostCommits(Liar):
    """Keeps the first slot open, and notes what hospital 1 sends from its restart on."""

    def __init__(self, world):
        super().__init__(world)
        self.messages = []

    def intercept(self, sender, receivers, message):
        if sender == "hospital-1" and self.clock.now_us >= 2 * SECOND:
            self.messages.append(message)
        return isinstance(statement_of(message) or message, ViewCommit | MissedAnswer)


def signers(messages, kind):
    relayed = (signed for message in messages for signed in message.supporting)
    return {signed.node for signed in relayed if isinstance(signed.statement, kind)}


def test_a_restarted_hospital_shows_its_justifications_also_to_one_that_was_down(tmp_path):
    crashes = [crash("hospital-1", SECOND, 2 * SECOND), crash(VICTIM, 1, 2 * SECOND + 25_000)]
    protocol = {"round_timeout": "10 s"}
    keys = {"protocol": protocol, "network": STEADY, "time_limit": "3 s"}
    liar = LostCommits(found(faults=crashes, **keys))
    liar.play(tmp_path)
    resent = [message for message in liar.messages if isinstance(message, StatementMessage)]
    answer = next(message for message in liar.messages if isinstance(message, MissedAnswer))
    for messages in (resent, answer.statements):
        assert signers(messages, Verdict) == signers(messages, ViewPrepare) == {LIAR, "hospital-3"}
