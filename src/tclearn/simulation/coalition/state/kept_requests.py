"""Stores a hospital's open requests and evidence on disk, across a resume point (barrier).

A leader proposes as soon as its slot opens. Without these files, the first leader after a barrier
would know of no request, and a liar would be pardoned for what it did just before one.

A *request* is a signed governance notice that no block has decided yet. Its *topic* is its kind and
its author.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from tclearn.crypto.encoding import encode
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.body import CANDIDATE
from tclearn.ledger.format.codec import codec
from tclearn.ledger.format.notice import Notice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.storage.journal import CONTENT_SIZE_MAX, FILE_SIZE_MAX
from tclearn.ledger.storage.sign_state import Guard
from tclearn.ledger.storage.stores import MemoryJournal

_FORMAT = "tclearn/requests/v1"
_EVIDENCE_FORMAT = "tclearn/held-evidence/v1"
_PART_SIZE_MAX = CONTENT_SIZE_MAX // 2


@dataclass(frozen=True, slots=True)
class SplitVotes:
    """The slots that stayed empty because the verdicts on one topic's requests were split."""

    count: int
    last_slot: int


@dataclass(frozen=True, slots=True)
class KeptRequest:
    """A signed request; its signature is checked when its slot opens."""

    turn: int
    """The slot for which the request is signed."""
    notice: Annotated[Notice, CANDIDATE]
    seal: NodeSeal
    split_votes: SplitVotes | None = None
    """The split votes on the request's topic, if there were any."""


REQUEST = codec(KeptRequest)


class KeptRequests(Guard):
    """One hospital's file of pending requests. It exists only if one was open at a barrier."""

    def __init__(self, path: Path | MemoryJournal) -> None:
        """Open the file and read it.

        Raises:
            StoreError: Another guard has locked it, or it is damaged.
        """
        self.requests: list[KeptRequest] = []
        super().__init__(path, _FORMAT, durable=False)  # the barrier flushes its copy
        with self._journal.changing():
            self._journal.replay(lambda value: self.requests.append(REQUEST.read(value)))

    def replace(self, requests: Sequence[KeptRequest]) -> None:
        """Keep these requests instead of the earlier ones, as far as one file can hold them.

        Raises:
            StoreError: The requests cannot be written.
        """
        requests = _select_fitting(requests)
        if requests or self.requests:
            with self._journal.changing():
                self._journal.rewrite([REQUEST.write(request) for request in requests])
        self.requests = list(requests)


def _select_fitting(requests: Sequence[KeptRequest]) -> list[KeptRequest]:
    """The requests that fit their signer's share of a file, so that none crowds out another."""
    signers = {request.seal.node for request in requests}
    share_bytes = min(CONTENT_SIZE_MAX, FILE_SIZE_MAX // 2 // max(1, len(signers)))
    used_bytes: Counter[NodeId] = Counter()
    fitting = []
    for request in requests:
        used_bytes[request.seal.node] += len(encode(REQUEST.write(request)))
        if used_bytes[request.seal.node] <= share_bytes:
            fitting.append(request)
    return fitting


@dataclass(frozen=True, slots=True)
class _EvidencePart:
    """A piece of a file of evidence, which may be larger than a record."""

    culprit: NodeId
    content: Annotated[bytes, range(1, _PART_SIZE_MAX + 1)]


_EVIDENCE_PART = codec(_EvidencePart)


class KeptEvidence(Guard):
    """One hospital's file of evidence that is on no ledger yet, if it had any at a barrier."""

    def __init__(self, path: Path | MemoryJournal) -> None:
        """Open the file and read it.

        Raises:
            StoreError: Another guard has locked it, or it is damaged.
        """
        self._parts: list[_EvidencePart] = []
        """The records of the file. Those of one culprit, in this order, are its evidence."""
        super().__init__(path, _EVIDENCE_FORMAT, durable=False)
        with self._journal.changing():
            self._journal.replay(lambda value: self._parts.append(_EVIDENCE_PART.read(value)))

    def read(self) -> dict[NodeId, bytes]:
        """The files of evidence by culprit."""
        files: dict[NodeId, bytes] = {}
        for part in self._parts:
            files[part.culprit] = files.get(part.culprit, b"") + part.content
        return files

    def replace(self, evidence: Mapping[NodeId, bytes]) -> None:
        """Keep this evidence instead of the earlier, as far as one file can hold it.

        Raises:
            StoreError: The evidence cannot be written.
        """
        parts: list[_EvidencePart] = []
        room = FILE_SIZE_MAX - _PART_SIZE_MAX
        for culprit, file in sorted(evidence.items()):
            if len(file) <= room:
                room -= len(file)
                starts = range(0, len(file), _PART_SIZE_MAX)
                parts += (_EvidencePart(culprit, file[at : at + _PART_SIZE_MAX]) for at in starts)
        if parts != self._parts:
            with self._journal.changing():
                self._journal.rewrite([_EVIDENCE_PART.write(part) for part in parts])
        self._parts = parts
