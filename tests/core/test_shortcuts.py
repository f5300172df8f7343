"""Shortcuts for speed give the results of the plain code."""

from copy import copy
from dataclasses import replace
from itertools import permutations

import pytest
import torch

from tclearn.consensus.judging import JudgingNode, Timeouts
from tclearn.consensus.messages import Begin, Receive, Validated
from tclearn.consensus.quorums.masks import Trust
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Proposal, Verdict
from tclearn.crypto.encoding import encode
from tclearn.fl.aggregation.rules import _BLOCK_COLUMNS, _centred
from tclearn.ledger.format.block import Core, RecordType, core_hash

ONE, TWO = bytes([1] * 32), bytes([2] * 32)


@pytest.mark.parametrize("length", [1, _BLOCK_COLUMNS, 2 * _BLOCK_COLUMNS + 1])
def test_centring_in_blocks_equals_centring_at_once(length):
    updates = torch.randn((7, length), generator=torch.Generator().manual_seed(length))
    assert torch.equal(_centred(updates), (updates - updates.mean(0)).double())


def test_maps_with_the_same_keys_keep_their_values_and_one_order():
    for value, keys in enumerate(2 * list(permutations(["b", "aa", "a"]))):
        expected = b"\xa3\x61a%c\x61b%c\x62aa%c" % (value, value, value)
        assert encode(dict.fromkeys(keys, value)) == expected


def test_a_changed_copy_of_a_hashed_core_has_its_own_hash():
    core = Core(RecordType.REJECTED, ONE, 1, 1, ONE, (), 0, None, None)
    assert core_hash(core) == core_hash(replace(core)) != core_hash(replace(core, time_us=1))


class Echo:
    """An agreement that returns what it is told."""

    def step(self, event):
        return (event,)


def test_a_repeated_verdict_is_answered_like_an_equal_copy():
    def answers(relayed):
        trust = Trust(dict.fromkeys("abcd", QuorumSet(3, tuple("abcd"))))
        node = JudgingNode("a", trust, Timeouts(1, 1), Echo())
        node.step(Begin(1, "b", bytes(32), bytes(32), frozenset()))
        node.step(Receive("b", Proposal(1, ONE, ONE, TWO)))
        own = node.step(Validated(1, ONE, True, "", ()))[0].statement
        verdicts = [own, replace(own, scores=(("local", 1),)), Verdict(1, ONE, False, "bad", ())]
        return [node.step(Receive(by, relayed(each))) for by in "abcdx" * 2 for each in verdicts]

    assert answers(lambda same: same) == answers(copy)
