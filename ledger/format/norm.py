"""Norm proofs on the ledger: their rule, files and checks.

    rule        {length, bound, quantiser, members, …}  in the genesis; null without proofs
    proof file  {commitment, proof, direction}          one for each update, named in its entry
    total file  int64 little endian                     one for each candidate: the sum of payloads

A proof is bound to its author, its slot, the previous block, the base model and the digest of the
update (`crypto.norm_proof.Context`), so that none counts twice. That digest is of the commitment,
or, where updates are masked, of the pledge. The total opens the sum of the commitments: the
aggregate is that of the proven updates, whichever node computed it. Source:
docs/spec/norm-proof.md; docs/spec/ledger-format.md. numpy is loaded when a proof is checked.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING, Annotated

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.errors import EncodingError, ProofError

from ..codes import Code
from ..errors import Violation
from .candidate import UpdateEntry
from .codec import codec, with_check
from .scalars import IMPLIED, TEXT_SIZE_MAX, Positive
from .update_rules import DIRECTION_NORM_MAX, AdaptiveRule, SearchRule

if TYPE_CHECKING:
    from tclearn.crypto.norm_proof import Context, HalfSpace, Params
    from tclearn.crypto.norm_proof.residues import Ints

PROOF_FILE_SIZE_MAX = 160 * 1024 * 1024
"""The maximum size of a proof file, in bytes: the longest proof, plus a direction with four bytes
for each value."""

EDITION = 3
"""The edition of new proofs; see `crypto.norm_proof.versions`."""

_DIRECTION_SCALE = 512
"""A direction vector is scaled to this times sqrt(d), for d values. Rounding it to integers then
moves it by at most 1/1024 of its norm."""

_Part = Annotated[bytes, range(1, PROOF_FILE_SIZE_MAX + 1)]


@dataclass(frozen=True, slots=True)
class NormRule:
    """The norm bound that every update must prove, with the parameters of the proofs."""

    length: Positive
    """d: the number of parameters in an update."""
    bound: Positive
    """B: the bound on the Euclidean norm of an update, after it is quantised to integers."""
    quantiser: Annotated[str, range(1, TEXT_SIZE_MAX + 1)]
    """The map from updates to integers, with its scale: `fl.quantize.Quantizer.name`."""
    members: Positive
    """The maximum number of updates in one sum."""
    edition: Annotated[int, IMPLIED] = EDITION
    """The version of the proof system; see `crypto.norm_proof.versions`."""
    adaptive: AdaptiveRule | None = None
    """The rule that moves the bound below its ceiling. Each update then ends with one more value:
    1 if its author reports it to be shorter than the bound, and otherwise 0."""
    search: SearchRule | None = None
    """The rule of the search for a poisoner among masked updates."""
    layers: tuple[tuple[Positive, Positive], ...] | None = None
    """The end index and the norm bound of each layer, if layers have bounds of their own. The last
    ends at `length`, and their squared bounds add up to at most the square of `bound`."""

    @property
    def rounds_directions(self) -> bool:
        """Whether a direction is rounded to int32; earlier proof editions truncate it to int8."""
        return self.edition >= 3

    @property
    def direction_norm(self) -> int:
        """The norm to which a direction proof's reference vector is scaled before rounding."""
        root = math.isqrt(self.length - 1) + 1  # sqrt(d), rounded up
        return _DIRECTION_SCALE * root if self.rounds_directions else DIRECTION_NORM_MAX


@dataclass(frozen=True, slots=True)
class ProofFile:
    """The commitment and the proof that an author submits with its update."""

    commitment: _Part
    """The commitment to the integers of the update."""
    proof: _Part
    """The proof that the norm of the committed integers is at most the bound."""
    direction: _Part | None = None
    """int32[d], little endian, if the proof also shows that the update does not go against this
    vector. It is in the file so that anyone can verify the proof without the data."""


def _check_rule(rule: NormRule) -> None:
    try:
        derive_proof_params(rule)
    except ProofError as error:
        raise Violation(Code.BAD_SCHEMA, "a rule that can be proven", str(error)) from None


RULE = with_check(codec(NormRule), _check_rule)
_PROOF_FILE = codec(ProofFile)


def encode_proof_file(file: ProofFile) -> bytes:
    """The content of a proof file."""
    return encode(_PROOF_FILE.write(file), size_max=PROOF_FILE_SIZE_MAX)


def decode_proof_file(content: bytes) -> ProofFile:
    """Decode a proof file; `check_update_proof` verifies it.

    Raises:
        Violation: ``BAD_PROOF``.
    """
    try:
        return _PROOF_FILE.read(decode(content, size_max=PROOF_FILE_SIZE_MAX))
    except (EncodingError, Violation) as error:
        raise Violation(Code.BAD_PROOF, "a file of a commitment and a proof", str(error)) from None


def proof_context(
    rule: NormRule, entry: UpdateEntry, slot: int, parent: Digest, base: Digest
) -> "Context":
    """The context that the proof of an update is bound to.

    Args:
        entry: The update.
        slot: The slot of the update.
        parent: Core hash of the block before.
        base: Tensor digest of the model that was trained further.
    """
    from tclearn.crypto.norm_proof import Context

    return Context(entry.author, slot, parent, base, entry.update, rule.members, rule.quantiser)


def check_update_proof(
    rule: NormRule, entry: UpdateEntry, slot: int, parent: Digest, base: Digest, content: bytes
) -> ProofFile:
    """Verify the norm proof of an update, and return the decoded proof file.

    Args:
        entry: The update, as its author signed it.
        slot: The slot of the update.
        parent: Core hash of the block before.
        base: Tensor digest of the model that was trained further.
        content: The proof file.

    Raises:
        Violation: ``BAD_PROOF_FILE`` when it is not the file that the author signed, or of a size
            that no proof has; ``BAD_PROOF`` when it is, and proves nothing.
    """
    from tclearn.crypto.norm_proof import verify

    actual = sha256(content)
    if entry.proof != actual:
        expected = "none" if entry.proof is None else entry.proof.hex()
        raise Violation(Code.BAD_PROOF_FILE, f"the proof file {expected}", actual.hex())
    if not 1 <= len(content) <= PROOF_FILE_SIZE_MAX:  # it would not fit into an evidence file
        expected = f"a proof file of 1 to {PROOF_FILE_SIZE_MAX} bytes"
        raise Violation(Code.BAD_PROOF_FILE, expected, f"{len(content)} bytes")
    file = decode_proof_file(content)
    context = proof_context(rule, entry, slot, parent, base)
    try:
        within = half_spaces(rule, file.direction)
        verify(derive_proof_params(rule), file.commitment, file.proof, context, within=within)
    except ProofError as error:
        expected = f"a proof by {entry.author} that the norm is at most {rule.bound}"
        raise Violation(Code.BAD_PROOF, expected, str(error)) from None
    return file


def check_committed(rule: NormRule, entry: UpdateEntry, file: ProofFile) -> None:
    """Check that an author whose update is not masked signed the commitment that it proved.

    This needs no opening, because a commitment binds its author to one vector. With proofs of the
    first edition, the author signed a digest of the update itself, which no file contains.

    Raises:
        Violation: ``BAD_PROOF``.
    """
    actual = sha256(file.commitment)
    if actual != entry.update and rule.edition > 1:
        expected = f"a commitment by {entry.author} to the update {entry.update.hex()}"
        raise Violation(Code.BAD_PROOF, expected, f"one to {actual.hex()}")


def check_direction(entry: UpdateEntry, file: ProofFile, expected: Digest | None) -> None:
    """Check that a proof uses the expected reference direction, given by its SHA-256 or None.

    A proof about another direction is not evidence: floating-point gradients can differ.

    Raises:
        Violation: ``BAD_DIRECTION``.
    """
    actual = direction_digest(file.direction)
    if actual != expected:
        expected_hex = "none" if expected is None else expected.hex()
        actual_hex = "none" if actual is None else actual.hex()
        raise Violation(
            Code.BAD_DIRECTION,
            f"a proof by {entry.author} for direction {expected_hex}",
            actual_hex,
        )


def direction_digest(direction: bytes | None) -> Digest | None:
    """The digest by which a collection refers to a direction; None without a direction."""
    if direction is None:
        return None
    return sha256(direction)


def short_count_in(rule: NormRule, total: bytes) -> int | None:
    """Read from a sum how many authors report a norm below the bound; None for a fixed bound.

    Raises:
        ProofError: The total has another size.
    """
    if rule.adaptive is None:
        return None
    from tclearn.crypto.norm_proof import commitment, decode_payload

    params = derive_proof_params(rule)
    return int(commitment.collect(params, decode_payload(params, total))[-1])


def check_short_count(rule: NormRule, claimed: int | None, total: bytes) -> None:
    """Check a candidate's count of updates below the bound against their verified sum.

    `total` must have passed `check_total`.

    Raises:
        Violation: ``BAD_TOTAL``.
    """
    counted = short_count_in(rule, total)
    if claimed != counted:
        raise Violation(Code.BAD_TOTAL, f"a count of {counted} short updates", str(claimed))


def check_total(rule: NormRule, commitments: Sequence[bytes], total: bytes) -> "Ints":
    """Check a sum of updates against their commitments, and return it as int64[d].

    Args:
        commitments: One of each update that was combined.
        total: The total file.

    Raises:
        Violation: ``BAD_TOTAL``.
    """
    return _open_sum(rule, tuple(commitments), total).copy()


@lru_cache(1)  # every hospital checks the same total
def _open_sum(rule: NormRule, commitments: tuple[bytes, ...], total: bytes) -> "Ints":
    from tclearn.crypto.norm_proof import check_sum, decode_payload

    params = derive_proof_params(rule)
    try:
        return check_sum(params, commitments, decode_payload(params, total))
    except ProofError as error:
        raise Violation(Code.BAD_TOTAL, "the sum of the proven updates", str(error)) from None


@lru_cache(8)
def derive_proof_params(rule: NormRule) -> "Params":
    """The parameters of a coalition's proofs.

    Raises:
        ProofError: There are none for this length and bound.
    """
    from tclearn.crypto.norm_proof import Layer, layered_parameters
    from tclearn.crypto.norm_proof import versions as edition

    parts = ((rule.length, rule.bound),) if rule.layers is None else rule.layers
    layers = [Layer(end - start, bound) for (start, _), (end, bound) in pairwise([(0, 0), *parts])]
    margins = []
    if (
        sum(layer.length for layer in layers) != rule.length
        or sum(layer.bound**2 for layer in layers) > rule.bound**2
    ):
        raise ProofError(f"expected layers of {rule.length} values and a norm of {rule.bound}")
    # Each inequality of `half_spaces` needs a margin: an upper bound on its left side.
    if rule.adaptive is not None:
        layers.append(Layer(1, 1))
        margins.append(1)
    if rule.search is not None:
        norm_max = rule.direction_norm + _direction_error(rule)
        margins.append(rule.bound * norm_max + rule.search.offset(rule.bound, rule.direction_norm))
    return layered_parameters(layers, edition=edition.EDITIONS[rule.edition], margins=margins)


@lru_cache(2)
def half_spaces(rule: NormRule, direction: bytes | None) -> tuple["HalfSpace", ...]:
    """Build the linear inequalities that an update must prove, besides its norm bound.

    An adaptive bound adds one, and the search for a poisoner adds the last one.

    Raises:
        ProofError: The direction does not fit the rule.
    """
    from tclearn.crypto.norm_proof import decode_normal, half_space

    size = 4 if rule.rounds_directions else 1
    if direction is not None and (rule.search is None or len(direction) != size * rule.length):
        raise ProofError(f"expected no direction of {len(direction)} bytes")
    params = derive_proof_params(rule)
    constraints = []
    if rule.adaptive is not None:  # an integer of norm at most 1 that is not negative is 0 or 1
        last = decode_normal(params, bytes(rule.length) + b"\1")
        constraints.append(half_space(params, last, 0))
    if rule.search is not None:
        normal = decode_normal(params, direction or b"", size)  # without a direction: t >= 0
        norm = rule.direction_norm if rule.rounds_directions else math.isqrt(int(normal @ normal))
        # An update may gain B |error| from the rounding of the direction, so that is taken off.
        offset = rule.search.offset(rule.bound, norm) - rule.bound * _direction_error(rule)
        constraints.append(half_space(params, normal, max(offset, 0)))
    return tuple(constraints)


def _direction_error(rule: NormRule) -> int:
    """The largest Euclidean error from rounding a direction; 0 in editions that ignore it."""
    if not rule.rounds_directions:
        return 0
    # Each of the d values moves by at most 1/2, which gives sqrt(d) / 2, rounded up.
    return -(-rule.direction_norm // (2 * _DIRECTION_SCALE))
