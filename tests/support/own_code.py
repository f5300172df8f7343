"""Helpers for tests of custom code: write a user's file, allow it to run, and drive it."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from textwrap import dedent
from typing import Any

from tclearn.config.user_code.permission import code_allowed
from tclearn.consensus.messages import AgreementInput, Begin, Justified, Output, Receive, Restorable
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import Message, Statement
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.engine.node_config import Me
from tclearn.simulation.engine.protocols import protocol_kind
from tests.support.places import ROOT
from tests.support.trials import coalition, names

EXAMPLES = ROOT / "examples"
A, B, ABSENT = (sha256(letter) for letter in (b"a", b"b", b"absent"))
H1, H2, H3, H4 = names(4)

IMPORTS = "from tclearn.protocols import *\n"

Write = Callable[[str], str]
"""Writes a file, and returns its path."""


def written(folder: Path, name: str, text: str) -> str:
    file = folder / name
    file.write_text(dedent(text))
    return str(file)


@contextmanager
def allowed() -> Iterator[None]:
    """As if a person had typed ``--allow-code``."""
    with code_allowed(True):
        yield


def machine(name: str, node: NodeId = H1, arguments: Mapping[str, Any] | None = None) -> Restorable:
    """The protocol state machine of one of four hospitals, as in a full run."""
    return protocol_kind(name, ledger=True).make(
        Me(node, CompiledQuorumSets(coalition(4)), 1_000_000), arguments or {}
    )


def given(node: Restorable, *events: AgreementInput) -> tuple[Output, ...]:
    """The outputs of a state machine for some events."""
    return tuple(output for event in events for output in node.step(event))


def opened(leader: NodeId = H1) -> Begin:
    return Begin(1, leader, ABSENT, sha256(b"previous"))


def heard(sender: NodeId, statement: Statement) -> Receive:
    return Receive(sender, statement)


def may(value: Digest) -> Justified:
    return Justified(1, value)


def commit(value: Digest, round_number: int = 0) -> Message:
    return Message(1, "commit", round_number, value)
