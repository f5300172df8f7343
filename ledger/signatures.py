"""Verifies the signatures of seals, directly or with a cache and a pool of threads.

The replicas of a run contain the same votes. A signature that was verified for one replica is not
verified again for the next while both are read side by side, which is why the audit reads them side
by side. The providers release the interpreter's lock while they verify, so threads help.
"""

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import dataclass
from types import TracebackType

from tclearn.crypto.encoding import Value
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.envelope import preimage
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import PublicKey, verify

from .codes import Code
from .errors import Violation

CACHED_OUTCOMES_MAX = 2048
"""The number of verification results that are cached; about 7 MiB of ML-DSA-65 signatures."""

Outcome = Callable[[], str | None]
"""Waits for a verification; returns the description of an invalid signature, or None."""


@dataclass(frozen=True, slots=True)
class SignatureCheck:
    """A signature that has to verify."""

    code: Code
    """The code of the finding if the signature is invalid."""
    node: NodeId
    """The expected signer."""
    key: PublicKey
    """The signer's key in the slot of the signature."""
    label: str
    """The domain label, first in the message and the FIPS 204 context."""
    fields: Sequence[Value]
    """The signed fields, after the label."""
    signature: bytes

    def violation(self, failure: str) -> Violation:
        """The violation for an invalid signature with this description."""
        return Violation(self.code, f"a signature by {self.node} over {self.label}", failure)


Verify = Callable[[SignatureCheck], str | None]
"""Verifies a signature; returns the description of an invalid one, or None."""


def find_signature_error(check: SignatureCheck) -> str | None:
    """The description of an invalid signature; None if it is valid."""
    return _verify(
        check.key, preimage(check.label, check.fields), check.signature, check.label.encode()
    )


def check_all(
    checks: Iterable[Violation | SignatureCheck], verify: Verify = find_signature_error
) -> None:
    """Check that nothing is wrong, and that every signature verifies.

    Raises:
        Violation: The first thing that is wrong.
    """
    for check in checks:
        if isinstance(check, Violation):
            raise check
        failure = verify(check)
        if failure is not None:
            raise check.violation(failure)


class SignatureVerifier:
    """Verifies signatures; use as a context manager."""

    def __init__(self, thread_count: int = 1) -> None:
        self._pool: Executor | None = None
        if thread_count > 1:
            self._pool = ThreadPoolExecutor(thread_count, thread_name_prefix="verify")
        self._cache: dict[bytes, tuple[SignatureCheck, Outcome]] = {}
        self.verified_count = 0
        """Distinct signatures verified."""

    def submit(self, check: SignatureCheck) -> Outcome:
        """Verify now, or on another thread; or use the cached result."""
        cached = self._cache.get(check.signature)
        if cached is not None:
            earlier, earlier_outcome = cached
            # The same bytes could be offered as the signature of something else.
            if earlier is check or _signed_content(earlier) == _signed_content(check):
                return earlier_outcome
        signed = preimage(check.label, check.fields)
        if len(self._cache) >= CACHED_OUTCOMES_MAX:
            self._cache.clear()
        self.verified_count += 1
        context = check.label.encode()
        if self._pool is None:
            failure = _verify(check.key, signed, check.signature, context)
            outcome: Outcome = lambda: failure  # noqa: E731 (a value as a function, like a future's)
        else:
            outcome = self._pool.submit(_verify, check.key, signed, check.signature, context).result
        self._cache[check.signature] = check, outcome
        return outcome

    def invalid(self, check: SignatureCheck) -> str | None:
        """The description of an invalid signature, or None; waits for the verification."""
        return self.submit(check)()

    def __enter__(self) -> "SignatureVerifier":
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self._pool is not None:
            self._pool.shutdown(cancel_futures=True)


def _signed_content(check: SignatureCheck) -> tuple[PublicKey, str, Sequence[Value]]:
    """The key, label and fields of a signature check; comparing them is cheaper than encoding."""
    return check.key, check.label, check.fields


def _verify(key: PublicKey, signed: bytes, signature: bytes, context: bytes) -> str | None:
    try:
        verify(key, signature, signed, context)
    except SignatureError as error:
        return error.found
    return None
