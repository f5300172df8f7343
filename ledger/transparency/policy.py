"""Witness policies: which cosignatures are enough, in the text format of C2SP tlog-policy.

    log <vkey> [<url>]
    witness <name> <vkey> [<url>]
    group <name> <k|any|all> <member>...
    quorum <name|none>

A checkpoint is accepted when a listed log signed it (where logs are listed) and the witnesses that
cosigned it make the quorum. Names count inside the policy alone; signatures carry the name in the
vkey. Keys are ML-DSA-44, for logs too. A policy that requires no signature accepts nothing: a note
without a verified signature is to be rejected (C2SP signed-note). Source: C2SP tlog-policy,
tlog-checkpoint.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Set
from dataclasses import dataclass, field
from typing import Final

from tclearn.consensus.quorums.sets import two_thirds_of
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.pair import PublicKey

from ..errors import LedgerError
from ..format.checkpoint import Checkpoint, Cosignature, log_origin, verify_cosignature
from ..format.note_fields import CheckpointError, quote_untrusted
from ..format.verifier_key import VerifierKey, format_vkey, parse_vkey
from ..state import ChainState

POLICY_SIZE_MAX: Final = 8 * 1024 * 1024
"""The maximum size of a policy, in bytes."""
LINES_MAX: Final = 10_000
"""The maximum number of lines in a policy."""
LOGS_MAX: Final = 1000
"""The maximum number of logs in a policy; C2SP requires support for at least 32 of each kind."""
WITNESSES_MAX: Final = 1000
"""The maximum number of witnesses in a policy."""
GROUPS_MAX: Final = 1000
"""The maximum number of groups in a policy."""

_NONE: Final = "none"
_DEFAULT_QUORUM: Final = "more-than-two-thirds"
_SPACE: Final = re.compile("[ \t]+")
# C2SP tlog-policy, character set: tab, newline, 0x20-0x7e, 0x80-0xff.
_FORBIDDEN: Final = re.compile(rb"[^\t\n\x20-\x7e\x80-\xff]")
_THRESHOLD: Final = re.compile(r"[1-9][0-9]{0,3}")
_NAMED_MAX: Final = 20


class PolicyError(LedgerError):
    """A text is not a policy; the message names the line."""


@dataclass(frozen=True, slots=True)
class Log:
    """A log whose checkpoints are accepted."""

    key: VerifierKey
    """The log's key, whose name is the origin of its checkpoints."""
    url: str = ""
    """The log's address, for readers; empty if the policy has none."""


@dataclass(frozen=True, slots=True)
class Witness:
    """A party whose cosignature counts."""

    name: str
    """The witness's name in the policy."""
    key: VerifierKey
    """The witness's key, whose name is the one in its cosignatures."""
    url: str = ""
    """The witness's address, for readers; empty if the policy has none."""


@dataclass(frozen=True, slots=True)
class WitnessGroup:
    """A threshold over witnesses and groups."""

    name: str
    """The group's name in the policy."""
    threshold: int
    """The number of members that must cosign."""
    members: tuple[str, ...]
    """Witnesses and groups of preceding lines, by name."""


@dataclass(frozen=True, slots=True)
class Policy:
    """The signatures that a checkpoint needs to be accepted."""

    logs: tuple[Log, ...]
    """The accepted logs; if there are none, the reader knows the log from elsewhere."""
    witnesses: tuple[Witness, ...]
    """The witnesses whose cosignatures count."""
    groups: tuple[WitnessGroup, ...]
    """The groups, each after its members."""
    quorum: str | None
    """The witness or group that must cosign; None if no cosignature is needed."""


def default_policy(state: ChainState) -> Policy:
    """The policy of a coalition: any member's log, and more than two thirds of the witnesses.

    Args:
        state: A chain state, which names the nodes and their checkpoint keys.
    """
    signer = state.genesis.format.signer
    keys = {
        node: VerifierKey(signer(state.chain_id, node), key)
        for node, key in sorted(state.logs.items())
    }
    # A log's key must have the name of its origin. In format 1 it has not, so no log is listed.
    logs = [key for node, key in keys.items() if key.name == log_origin(state.chain_id, node)]
    members = sorted(state.witnesses)
    witnesses = tuple(Witness(f"witness-{node}", keys[node]) for node in members)
    threshold = two_thirds_of(members).threshold
    names = tuple(witness.name for witness in witnesses)
    group = WitnessGroup(_DEFAULT_QUORUM, threshold, names)
    return Policy(tuple(map(Log, logs)), witnesses, (group,), group.name)


def check_policy(
    policy: Policy, checkpoint: Checkpoint, cosignatures: Iterable[Cosignature]
) -> None:
    """Check that a checkpoint is signed by a log and by as many witnesses as a policy asks for.

    Signatures of keys that the policy does not name are ignored. An invalid signature of a named
    key is always an error.

    Raises:
        CheckpointError: Signatures are missing; the message names the missing signers.
    """
    keys = _known_keys(policy)
    signed: set[VerifierKey] = set()
    for cosignature in cosignatures:
        key = keys.get((cosignature.name, cosignature.key_id))
        if key is not None:
            verify_cosignature(key.public_key, key.name, checkpoint, cosignature)
            signed.add(key)
    _check_log(policy, checkpoint, signed)
    present = frozenset(witness.name for witness in policy.witnesses if witness.key in signed)
    if not is_quorum(policy, present):
        witnesses = sorted(find_quorum_witnesses(policy))
        raise CheckpointError(
            f"cosignatures that make the quorum {quote_untrusted(policy.quorum or _NONE)}",
            f"those of {_join_names(name for name in witnesses if name in present)}; missing: "
            f"{_join_names(name for name in witnesses if name not in present)}",
        )
    if not signed:
        raise CheckpointError("a signature by a key that the policy names", "none")


def is_quorum(policy: Policy, witnesses: Set[str]) -> bool:
    """Whether cosignatures of these witnesses, by their names in the policy, are enough."""
    witnessing = set(witnesses)
    for group in policy.groups:
        if sum(member in witnessing for member in group.members) >= group.threshold:
            witnessing.add(group.name)
    return policy.quorum is None or policy.quorum in witnessing


def find_quorum_witnesses(policy: Policy) -> frozenset[str]:
    """The witnesses that can contribute to the quorum, by their names in the policy."""
    reachable = {policy.quorum}
    for group in reversed(policy.groups):
        if group.name in reachable:
            reachable.update(group.members)
    return frozenset(witness.name for witness in policy.witnesses if witness.name in reachable)


def format_policy(policy: Policy) -> bytes:
    """The text of a policy: logs, witnesses, groups, the quorum."""
    lines = [
        *(("log", format_vkey(log.key), log.url) for log in policy.logs),
        *(
            ("witness", witness.name, format_vkey(witness.key), witness.url)
            for witness in policy.witnesses
        ),
        *(("group", group.name, str(group.threshold), *group.members) for group in policy.groups),
        ("quorum", policy.quorum or _NONE),
    ]
    text = "".join(f"{' '.join(filter(None, line))}\n" for line in lines)
    return text.encode(errors="surrogateescape")


def parse_policy(data: bytes) -> Policy:
    """Read the text of a policy.

    Raises:
        PolicyError: The policy is malformed or exceeds a limit; the message names the line.
    """
    count = data.count(b"\n")
    if len(data) > POLICY_SIZE_MAX or count > LINES_MAX:
        raise PolicyError(
            f"expected a policy of at most {LINES_MAX} lines and {POLICY_SIZE_MAX} bytes, "
            f"found {count} lines and {len(data)} bytes"
        )
    draft = _Draft()
    *lines, rest = data.split(b"\n")
    for number, line in enumerate(lines, start=1):
        try:
            _read_line(draft, line)
        except (_LineError, CheckpointError) as error:
            raise PolicyError(f"line {number}: {error}") from None
    if rest:
        raise PolicyError(f"line {len(lines) + 1}: expected a newline at its end, found none")
    if not draft.has_quorum:
        raise PolicyError(f"line {len(lines) + 1}: expected a quorum line before the end")
    return Policy(tuple(draft.logs), tuple(draft.witnesses), tuple(draft.groups), draft.quorum)


class _LineError(Exception):
    """An error in a line, with the expected and the found value."""

    def __str__(self) -> str:
        return f"expected {self.args[0]}, found {self.args[1]}"


@dataclass(slots=True)
class _Draft:
    """The policy of the lines read so far."""

    logs: list[Log] = field(default_factory=list)
    witnesses: list[Witness] = field(default_factory=list)
    groups: list[WitnessGroup] = field(default_factory=list)
    quorum: str | None = None
    has_quorum: bool = False
    names: set[str] = field(default_factory=set)
    """Witnesses and groups, which share their names."""
    members: set[str] = field(default_factory=set)
    """The names that are members of a group."""
    log_keys: set[PublicKey] = field(default_factory=set)
    witness_keys: set[PublicKey] = field(default_factory=set)
    signers: dict[tuple[str, bytes], PublicKey] = field(default_factory=dict)
    """The key for each name and key id of a signature line."""


def _read_line(draft: _Draft, line: bytes) -> None:
    forbidden = _FORBIDDEN.search(line)
    if forbidden is not None:
        raise _LineError("no control character but tab", f"byte 0x{forbidden[0].hex()}")
    # Octets that are not UTF-8 are opaque and allowed: each becomes a code point of its own.
    text = line.decode(errors="surrogateescape").strip(" \t")
    if not text or text.startswith("#"):
        return
    keyword, *items = _SPACE.split(text)
    read = _READERS.get(keyword)
    if read is None:
        raise _LineError(f"one of {', '.join(_READERS)}", quote_untrusted(keyword))
    read(draft, items)


def _read_log(draft: _Draft, items: list[str]) -> None:
    _check_items(items, 1, 2, "log <vkey> [<url>]")
    _check_room(draft.logs, LOGS_MAX, "logs")
    key = _read_key(draft, items[0], draft.log_keys, "log")
    draft.logs.append(Log(key, *items[1:]))


def _read_witness(draft: _Draft, items: list[str]) -> None:
    _check_items(items, 2, 3, "witness <name> <vkey> [<url>]")
    _check_room(draft.witnesses, WITNESSES_MAX, "witnesses")
    name = _define(draft, items[0])
    key = _read_key(draft, items[1], draft.witness_keys, "witness")
    draft.witnesses.append(Witness(name, key, *items[2:]))


def _read_group(draft: _Draft, items: list[str]) -> None:
    _check_items(items, 3, 2 + WITNESSES_MAX + GROUPS_MAX, "group <name> <k|any|all> <member>...")
    _check_room(draft.groups, GROUPS_MAX, "groups")
    name, threshold, *members = items
    for member in members:
        if member not in draft.names:
            raise _LineError("members defined on preceding lines", quote_untrusted(member))
        if member in draft.members:
            raise _LineError("each name as a member once", f"{quote_untrusted(member)} again")
        draft.members.add(member)
    # Defined after its members are read: a group is not a member of itself.
    group = WitnessGroup(
        _define(draft, name), _read_threshold(threshold, len(members)), tuple(members)
    )
    draft.groups.append(group)


def _read_quorum(draft: _Draft, items: list[str]) -> None:
    _check_items(items, 1, 1, "quorum <name|none>")
    if draft.has_quorum:
        raise _LineError("one quorum line", "another")
    (name,) = items
    if name != _NONE and name not in draft.names:
        raise _LineError("a witness or group of a preceding line, or none", quote_untrusted(name))
    draft.quorum = None if name == _NONE else name
    draft.has_quorum = True


_READERS: Final[Mapping[str, Callable[[_Draft, list[str]], None]]] = {
    "log": _read_log,
    "witness": _read_witness,
    "group": _read_group,
    "quorum": _read_quorum,
}


def _read_threshold(text: str, count: int) -> int:
    if text == "any":
        return 1
    if text == "all":
        return count
    if _THRESHOLD.fullmatch(text) is None or int(text) > count:
        raise _LineError(f"any, all or a threshold of 1 to {count}", quote_untrusted(text))
    return int(text)


def _define(draft: _Draft, name: str) -> str:
    if name == _NONE or name in draft.names:
        raise _LineError("a name that is not taken", quote_untrusted(name))
    draft.names.add(name)
    return name


def _read_key(draft: _Draft, text: str, used_keys: set[PublicKey], what: str) -> VerifierKey:
    """Parse the key of a log or witness, and add it to `used_keys` and to the draft's signers."""
    key = parse_vkey(text)
    if key.public_key.algorithm is not Algorithm.ML_DSA_44:
        raise _LineError(f"an {Algorithm.ML_DSA_44} key", str(key.public_key))
    if key.public_key in used_keys:
        raise _LineError(f"each {what} key once", f"the {key.public_key} again")
    used_keys.add(key.public_key)
    # An attacker can search for a second key with the name and the 4-byte id of a first one.
    if draft.signers.setdefault((key.name, key.key_id), key.public_key) != key.public_key:
        raise _LineError("one key for a name and key id", f"two for {quote_untrusted(key.name)}")
    return key


def _check_items(items: list[str], least: int, most: int, form: str) -> None:
    if not least <= len(items) <= most:
        raise _LineError(form, f"{len(items)} items after the keyword")


def _check_room(
    defined: list[Log] | list[Witness] | list[WitnessGroup], most: int, what: str
) -> None:
    if len(defined) >= most:
        raise _LineError(f"at most {most} {what}", "more")


def _known_keys(policy: Policy) -> dict[tuple[str, bytes], VerifierKey]:
    keys = [log.key for log in policy.logs] + [witness.key for witness in policy.witnesses]
    return {(key.name, key.key_id): key for key in keys}


def _check_log(policy: Policy, checkpoint: Checkpoint, signed: Set[VerifierKey]) -> None:
    """Check that a listed log with the checkpoint's origin signed it, if the policy lists logs."""
    if not policy.logs:
        return
    listed = [log.key for log in policy.logs if log.key.name == checkpoint.origin]
    if not listed:
        origins = _join_names(log.key.name for log in policy.logs)
        raise CheckpointError(
            f"a checkpoint of {origins}", f"one of {quote_untrusted(checkpoint.origin)}"
        )
    if signed.isdisjoint(listed):
        raise CheckpointError(
            f"a signature by the log {quote_untrusted(checkpoint.origin)}", "none"
        )


def _join_names(names: Iterable[str]) -> str:
    listed = list(map(quote_untrusted, names))
    more = f" and {len(listed) - _NAMED_MAX} more" if len(listed) > _NAMED_MAX else ""
    return (", ".join(listed[:_NAMED_MAX]) or "nobody") + more
