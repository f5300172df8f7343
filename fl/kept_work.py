"""Keeps the results of long computations, so that a resumed run need not repeat them.

    score = remember(JSON, lambda: ["loss", name_weights(weights), name_samples(samples)], compute)

A result is found by the inputs that distinguish it within one run. Outside of `keeping`, as in
studies and audits, no earlier attempt is read. Results are plain bytes and never pickles, because
reading a run must not execute code.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Final, Protocol, TypeAlias
from weakref import WeakKeyDictionary

from safetensors.torch import load

from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.encoding import Value

from .data import Samples, samples_digest
from .models.model import Weights
from .models.model_files import to_bytes

Inputs: TypeAlias = Callable[[], Value]
"""Describes a computation by its kind and its inputs; it is called only if results are kept."""


class Store(Protocol):
    """Storage for results, keyed by the digest of their inputs. Any thread may call it."""

    def read(self, key: Digest) -> Sequence[bytes] | None:
        """Load a result that an earlier attempt at the run stored; None if missing or damaged."""
        ...

    def write(self, key: Digest, parts: Sequence[bytes]) -> None:
        """Store a result for later attempts at the run."""
        ...

    def discard(self, name: Digest) -> None:
        """Delete a large part of a result by its SHA-256; results with it then count as missing."""
        ...


@dataclass(frozen=True, slots=True)
class Form[Result]:
    """A serialiser: how one kind of result is converted to bytes and back."""

    write: Callable[[Result], Sequence[bytes]]
    """Serialises a result into parts. A file that a ledger may name should be a separate part."""
    read: Callable[[Sequence[bytes]], Result]
    """Restores exactly the result that was written."""


JSON: Final[Form[Any]] = Form(
    lambda value: [json.dumps(value).encode()], lambda parts: json.loads(parts[0])
)
"""The serialiser for numbers, lists and None."""


def _read_tensors(part: bytes) -> Weights:
    # Copies are aligned like the originals, on which the last bits of some kernels depend.
    return {name: tensor.clone() for name, tensor in sorted(load(part).items())} if part else {}


TENSORS: Final[Form[Sequence[Weights]]] = Form(
    lambda groups: [to_bytes(tensors) if tensors else b"" for tensors in groups],
    lambda parts: [_read_tensors(part) for part in parts],
)
"""The serialiser for a sequence of mappings of tensors, such as models."""

_STORE: Final[ContextVar[Store | None]] = ContextVar("kept_work", default=None)
_SAMPLE_NAMES: Final[WeakKeyDictionary[Samples, Digest]] = WeakKeyDictionary()


@contextmanager
def keeping(store: Store | None) -> Iterator[None]:
    """Within this context, save results to `store` and load them from it; None saves nothing."""
    token = _STORE.set(store)
    try:
        yield
    finally:
        _STORE.reset(token)


def current_store() -> Store | None:
    """Return the store set by the innermost `keeping` context, if any."""
    return _STORE.get()


class Entry[Result]:
    """A handle to one stored result, for a computation that ends later or in another process."""

    def __init__(self, form: Form[Result], inputs: Inputs, store: Store | None = None) -> None:
        """Look the result up in `store`, by default that of the innermost `keeping` context."""
        self._form = form
        self._store = store or _STORE.get()
        self.key = Digest(b"") if self._store is None else digest("tclearn/work/v1", inputs())
        """The digest of the inputs; empty if nothing is kept."""
        self._parts = None if self._store is None else self._store.read(self.key)

    @property
    def is_kept(self) -> bool:
        """Whether an earlier attempt at the run has stored the result."""
        return self._parts is not None

    def recall_or(self, compute: Callable[[], Result]) -> Result:
        """Load the stored result; if there is none, compute and store it."""
        if self._parts is not None:
            return self._form.read(self._parts)
        result = compute()
        if self._store is not None:
            self._store.write(self.key, self._form.write(result))
        return result


def remember[Result](form: Form[Result], inputs: Inputs, compute: Callable[[], Result]) -> Result:
    """Load a result that an earlier attempt at the run stored, or else compute and store it."""
    return Entry(form, inputs).recall_or(compute)


def name_samples(samples: Samples) -> Digest:
    """Return the digest of a set's rows and patients, for cache keys; it is computed only once."""
    if samples not in _SAMPLE_NAMES:
        patients = b"" if samples.patients is None else samples.patients.tobytes()
        _SAMPLE_NAMES[samples] = sha256(samples_digest(samples) + patients)
    return _SAMPLE_NAMES[samples]
