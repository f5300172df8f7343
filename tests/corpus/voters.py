"""Attacks on voting committees. Four of nine hospitals vote, and a case alters block 2."""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.ledger.format.block import RecordType, founding_core
from tclearn.ledger.format.candidate import Submission
from tclearn.ledger.format.committee import Invitation, Stake, VoterRule
from tclearn.ledger.format.data_blocks import DataBlock, FirstBlocks
from tclearn.ledger.format.genesis import DataCommitments
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.format.protection import EpochRule
from tclearn.ledger.format.review import ReviewRule
from tests.support.forge import Forge, grow, model_bytes, start

from .attacks import Attack, Scene
from .proofs import put_chain

RULE = VoterRule(count=4, quorum=3, seed=1)
NODES = [f"h{number}" for number in range(1, 10)]


class Chain:
    """A forged chain of nine hospitals, of which four vote."""

    def __init__(self, rule=RULE, rounds=3):
        self.forge = Forge(count=9, round_count=rounds, voter_rule=rule)
        self.blocks = [self.forge.genesis()]
        self.state = start(self.blocks[0])

    @property
    def unseated(self):
        return [node for node in NODES if node not in self.forge.committee]

    def add(self, block):
        self.blocks.append(block)
        self.state = grow(self.state, block)
        self.forge.follow(self.state)

    def model_core(self, *stakes, kind=RecordType.ACCEPTED):
        model = self.forge.model(self.state, model_bytes(self.state.height + 1))
        if stakes:
            submitted = (Submission(model.updates[0].author, sha256(b"file")),)
            model = replace(model, submitted=submitted, invited=Invitation(voters=stakes))
        return self.forge.core(self.state, kind, model)

    def accept(self, *stakes):
        self.add(self.forge.seal(self.model_core(*stakes), accepting=self.forge.voters))


def elect(*nodes):
    return [Stake(node, 1) for node in sorted(nodes)]


def sound(chain, *stakes):
    return chain.forge.seal(chain.model_core(*stakes), accepting=chain.forge.voters)


def by_the_unseated(chain):
    return chain.forge.seal(chain.model_core(), accepting=chain.unseated, voters=chain.unseated)


def with_more(part):
    """A sound seal, to which a hospital without a seat adds its verdict or its vote."""

    def attack(chain):
        voters = sorted([*chain.forge.voters, chain.unseated[0]])
        sound = chain.forge.seal(chain.model_core(), accepting=chain.forge.voters)
        larger = chain.forge.seal(sound.core, accepting=voters, voters=voters)
        return replace(sound, seal=replace(sound.seal, **{part: getattr(larger.seal, part)}))

    return attack


def one_seat_short(chain):
    voters = sorted([*chain.forge.voters[:2], *chain.unseated])
    return chain.forge.seal(chain.model_core(), accepting=voters, voters=voters)


def by_the_committee_of(slot):
    def attack(chain):
        other = replace(chain.forge)
        other.founded, members = chain.forge.founding, chain.state.trust_at(slot)
        other.quorum_sets = dict(members.quorum_sets)
        assert len({*members.committee} & {*chain.forge.committee}) < RULE.quorum
        voters = members.committee
        return other.seal(chain.model_core(), accepting=voters, voters=voters)

    return attack


def led_without_a_seat(chain):
    core = replace(chain.model_core(), proposer=chain.unseated[0])
    return chain.forge.seal(core, accepting=chain.forge.voters)


def naming_an_unseated_voter(chain):
    first = chain.state.trust_at(1).committee
    named = sorted([*chain.state.voters, next(node for node in NODES if node not in first)])
    return chain.forge.accepted(replace(chain.state, voters=tuple(named)), model_bytes(2))


def ignoring_the_election(chain):
    plain = Chain()
    plain.accept()
    core = replace(chain.model_core(), proposer=plain.state.leader)
    return plain.forge.seal(core, accepting=plain.forge.voters)


def leaving(chain):
    return chain.forge.notice(chain.state, membership(Action.LEAVE, "h9", ""))


def second(make, *, rule=RULE, first_elects=()) -> Attack:
    """A chain of a sound model, and of the block that `make` adds to it."""

    def write(scene: Scene) -> None:
        chain = Chain(rule)
        chain.accept(*elect(*first_elects))
        put_chain(scene, chain.forge, [*chain.blocks, make(chain)])

    return write


def founded(**changes) -> Attack:
    """A genesis that has the quorum sets of the first voters, and some other fields."""

    def write(scene: Scene) -> None:
        forge = Chain().forge
        forge.founded = founding_core(replace(forge.founding.body, **changes))
        put_chain(scene, forge, [forge.genesis()])

    return write


def _found(unseated, false_votes=0):
    """The findings on a seal whose voters are no quorum of the committee."""
    codes = ["UNKNOWN_SIGNER"] * unseated + ["UNJUSTIFIED", "NO_QUORUM"]
    return ", ".join(f"{code} h1 2" for code in codes + ["BAD_VOTE_SIGNATURE"] * false_votes)


_BLOCK = DataBlock(0, sha256(b"block"), 100, 100, 100)
_IN_BLOCKS = DataCommitments(sha256(b"G"), (), FirstBlocks(dict.fromkeys(NODES, _BLOCK), _BLOCK))
_ELECTED = ("h1", "h4", "h7", "h8")
_BAD_GENESIS = "BAD_GENESIS h1 0"

VOTERS: Mapping[str, tuple[Attack, str]] = {
    "voters_sound": (second(sound), ""),
    "voters_elected": (second(sound, first_elects=_ELECTED), ""),
    "voters_without_seats": (second(by_the_unseated), _found(unseated=5)),
    "voters_one_seat_short": (second(one_seat_short), _found(unseated=5)),
    "voters_and_a_verdict_without_a_seat": (second(with_more("verdicts")), "UNKNOWN_SIGNER h1 2"),
    "voters_and_a_vote_without_a_seat": (second(with_more("votes")), "NO_QUORUM h1 2"),
    "voters_of_an_earlier_slot": (
        second(by_the_committee_of(1)),
        _found(unseated=2, false_votes=4),
    ),
    "voters_of_a_later_slot": (second(by_the_committee_of(4)), _found(unseated=2, false_votes=4)),
    "voters_led_without_a_seat": (second(led_without_a_seat), "BAD_PROPOSER h1 2"),
    "voters_named_without_a_seat": (second(naming_an_unseated_voter), "BAD_PREV_VOTERS h1 2"),
    "voters_drawn_despite_an_election": (
        second(ignoring_the_election, first_elects=_ELECTED),
        "BAD_PROPOSER h1 2, " + _found(unseated=3, false_votes=3),
    ),
    "voters_elected_where_all_vote": (
        second(lambda chain: sound(chain, *elect("h1")), rule=None),
        "BAD_SUBMITTED h1 2",
    ),
    "voters_let_a_member_leave": (second(leaving), "BAD_MEMBERSHIP h1 2"),
    "voters_of_another_seed": (founded(voters=replace(RULE, seed=2)), _BAD_GENESIS),
    "voters_of_another_quorum": (founded(voters=replace(RULE, quorum=2)), _BAD_GENESIS),
    "voters_fewer_than_a_quorum": (founded(voters=replace(RULE, quorum=5)), _BAD_GENESIS),
    "voters_more_than_members": (founded(voters=VoterRule(10, 7, 1)), _BAD_GENESIS),
    "voters_with_shared_keys": (founded(epochs=EpochRule(2, masks=False)), _BAD_GENESIS),
    "voters_with_reviews": (founded(review=ReviewRule(2, 1, {})), _BAD_GENESIS),
    "voters_with_blocks_of_data": (founded(data=_IN_BLOCKS), _BAD_GENESIS),
}
"""The attacks, each with its findings as ``code replica height``."""
