"""Signed statements about files, in the format of software supply chains.

An in-toto statement (Statement v1) is wrapped in a DSSE envelope (v1), as in OpenSSF's model
signing. A hospital signs it with its voting key. Sources: https://github.com/in-toto/attestation,
https://github.com/secure-systems-lab/dsse.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import PrivateKey, PublicKey, sign, verify

from .errors import ExportError

STATEMENT_SIZE_MAX: Final = 2**26
"""Bytes of the longest envelope: the card of a model for large images describes every pixel."""

_PAYLOAD_TYPE: Final = "application/vnd.in-toto+json"
_STATEMENT_TYPE: Final = "https://in-toto.io/Statement/v1"


@dataclass(frozen=True, slots=True)
class VerifiedStatement:
    """A statement whose signature verifies."""

    signer: NodeId
    subject: Mapping[str, str]
    """SHA-256 in hexadecimal, by the name of each file."""
    predicate: Mapping[str, Any]
    """The claims about the files."""
    key: PublicKey
    """The signer's key under which it verifies."""


def sign_statement(
    kind: str,
    subject: Mapping[str, str],
    predicate: Mapping[str, Any],
    node: NodeId,
    key: PrivateKey,
) -> bytes:
    """Return a statement signed with the voting key of `node`, as one line of JSON.

    Args:
        kind: The predicate type, a URI.
        subject: SHA-256 in hexadecimal, by the name of each file.
        predicate: The claims about the files.
    """
    statement = {
        "_type": _STATEMENT_TYPE,
        "subject": [{"name": name, "digest": {"sha256": sha}} for name, sha in subject.items()],
        "predicateType": kind,
        "predicate": predicate,
    }
    payload = json.dumps(statement, sort_keys=True, separators=(",", ":")).encode()
    signature = sign(key, _preimage(payload), None)
    envelope = {
        "payloadType": _PAYLOAD_TYPE,
        "payload": b64encode(payload).decode(),
        "signatures": [{"keyid": node, "sig": b64encode(signature).decode()}],
    }
    line = json.dumps(envelope, separators=(",", ":")).encode() + b"\n"
    if len(line) > STATEMENT_SIZE_MAX:
        raise ExportError(
            f"a signed statement has at most {STATEMENT_SIZE_MAX} bytes, not {len(line)}"
        )
    return line


def verify_statement(
    data: bytes, kind: str, keys: Mapping[NodeId, Sequence[PublicKey]]
) -> VerifiedStatement:
    """Verify a statement of the given kind; `keys` has those of each signer, the newest first.

    Raises:
        ExportError: The statement is malformed, of another kind, or not signed by a member.
    """
    try:
        payload, node, signature = _unpack_envelope(data)
    except ValueError, KeyError, TypeError, RecursionError:
        raise ExportError("expected a signed statement, found something else") from None
    if node not in keys:
        raise ExportError(f"signed by {node[:64]!r}, which is not a member of the coalition")
    key = next((key for key in keys[NodeId(node)] if _is_signed(payload, signature, key)), None)
    if key is None:
        raise ExportError(f"the signature of {node} does not verify")
    try:  # a member signed the payload, but it may still be malformed
        subject, predicate = _read(payload, kind)
    except ValueError, KeyError, TypeError, RecursionError:
        raise ExportError(f"{node} signed something other than a statement {kind}") from None
    return VerifiedStatement(NodeId(node), subject, predicate, key)


def _is_signed(payload: bytes, signature: bytes, key: PublicKey) -> bool:
    try:
        verify(key, signature, _preimage(payload), None)
    except SignatureError:
        return False
    return True


def _unpack_envelope(data: bytes) -> tuple[bytes, str, bytes]:
    """The payload, signer and signature of an envelope; raises if it is malformed."""
    envelope = json.loads(data[:STATEMENT_SIZE_MAX])
    (signed,) = envelope["signatures"]
    if envelope["payloadType"] != _PAYLOAD_TYPE or not isinstance(signed["keyid"], str):
        raise ValueError
    payload, signature = (  # DSSE allows the standard alphabet and the URL-safe one
        b64decode(each, altchars=b"-_", validate=True)
        for each in (envelope["payload"], signed["sig"])
    )
    return payload, signed["keyid"], signature


def _read(payload: bytes, kind: str) -> tuple[Mapping[str, str], Mapping[str, Any]]:
    """The digests and predicate of a statement; raises if it is malformed or of another kind."""
    statement = json.loads(payload)
    subject = {str(each["name"]): str(each["digest"]["sha256"]) for each in statement["subject"]}
    predicate = statement["predicate"]
    if (statement["_type"], statement["predicateType"]) != (_STATEMENT_TYPE, kind):
        raise ValueError
    if not isinstance(predicate, dict):
        raise TypeError
    return subject, predicate


def _preimage(payload: bytes) -> bytes:
    """The pre-authentication encoding of DSSE."""
    kind = _PAYLOAD_TYPE.encode()
    return b"DSSEv1 %d %s %d %s" % (len(kind), kind, len(payload), payload)
