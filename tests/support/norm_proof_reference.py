"""An independent verifier of norm proofs, using only Python integers, SHAKE-256 and AES.

It follows the specification and docs/spec/norm-proof.md alone. It reads the bytes of a commitment
and of a proof, multiplies ring elements as large integers (Kronecker substitution) and knows
neither transforms nor floats, but for square roots and the table of cosines.
"""

import hashlib
import math
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cache, lru_cache
from itertools import accumulate, compress, product
from operator import getitem
from typing import Any

import cbor2
from cryptography.hazmat.primitives.ciphers import Cipher
from cryptography.hazmat.primitives.ciphers.algorithms import AES
from cryptography.hazmat.primitives.ciphers.modes import CTR

N = 256
Q = 2**54 - 131
KAPPA, LAM, KAPPA0, LAM0 = 6, 10, 5, 10
PAIRS = 34
ETA = {1: 24, 2: 27.5, 3: 30, 4: 32.5, 5: 34.5, 6: 36.5, 7: 38, 8: 39.5, 9: 41, 10: 42.5, 12: 45}
SEED = b"tclearn/norm-proof/v2"

Poly = list[int]


class RejectedError(Exception):
    """The proof is invalid. The message names the check that failed."""


@dataclass(frozen=True)
class Statement:
    """The statement to be proven, as plain values."""

    layers: Sequence[tuple[int, int]]
    blocks: int
    context: dict[str, Any]
    centre: Sequence[int] | None = None
    inequalities: Sequence[tuple[Sequence[int], int, int]] = ()
    """v, t and the margin M of each; only in the third edition."""
    edition: int = 3


@dataclass(frozen=True)
class Equation:
    """The sum of factor * |columns|^2, less <normal, g>, is the right side."""

    squares: Sequence[tuple[int, Sequence[int]]]
    right: int
    weight: int
    """The index of the random weight mu that this equation gets."""
    normal: list[list[Poly]] | None = None


def need(holds: bool, check: str) -> None:
    if not holds:
        raise RejectedError(check)


# Hashing.


def framed(part: bytes | list[Any]) -> bytes:
    data = part if isinstance(part, bytes) else entries(part)
    return len(data).to_bytes(8, "little") + data


def entries(nested: list[Any]) -> bytes:
    if nested and isinstance(nested[0], list):
        return b"".join(entries(each) for each in nested)
    return b"".join(each.to_bytes(8, "little", signed=True) for each in nested)


def hashed(label: str, *parts: bytes | list[Any]) -> bytes:
    data = b"PQ-L2-ZK/v2/" + framed(label.encode()) + b"".join(map(framed, parts))
    return hashlib.shake_256(data).digest(32)


def expanded(label: str, seed: bytes, size: int) -> bytes:
    data = b"PQ-L2-ZK/v2/xof/" + framed(label.encode()) + framed(seed)
    if size <= 4096:
        return hashlib.shake_256(data).digest(size)
    key = hashlib.shake_256(data).digest(32)
    return Cipher(AES(key), CTR(bytes(16))).encryptor().update(bytes(size))


def uniform(label: str, seed: bytes, count: int) -> Poly:
    found: Poly = []
    attempt = 0
    while len(found) < count:
        size = 8 * (count - len(found) + 8)
        data = expanded(f"{label}/{attempt}", seed, size)
        words = [int.from_bytes(data[at : at + 8], "little") % 2**54 for at in range(0, size, 8)]
        found += [word for word in words if word < Q]
        attempt += 1
    return found[:count]


@cache
def matrix(label: str, rows: int, columns: int) -> list[list[Poly]]:
    flat = uniform(label, SEED, rows * columns * N)
    polys = [flat[at : at + N] for at in range(0, len(flat), N)]
    return [polys[row * columns : (row + 1) * columns] for row in range(rows)]


# Polynomials modulo X^256 + 1 and q.

SLOT = 16  # bytes: 4096 times 256 products of 54 + 54 bits fit


@lru_cache(1024)
def packed(a: tuple[int, ...]) -> int:
    return int.from_bytes(b"".join((v % Q).to_bytes(SLOT, "little") for v in a), "little")


def dot(a: Sequence[Poly], b: Sequence[Poly]) -> Poly:
    assert len(a) <= 4096
    total = sum(packed(tuple(x)) * packed(tuple(y)) for x, y in zip(a, b, strict=True))
    data = total.to_bytes(2 * N * SLOT, "little")
    c = [int.from_bytes(data[k * SLOT : (k + 1) * SLOT], "little") for k in range(2 * N)]
    return [(c[k] - c[k + N]) % Q for k in range(N)]


def mul(a: Poly, b: Poly) -> Poly:
    return dot([a], [b])


def add(*polys: Poly) -> Poly:
    return [sum(column) % Q for column in zip(*polys, strict=True)]


def neg(a: Poly) -> Poly:
    return [-v % Q for v in a]


def scale(factor: int, a: Poly) -> Poly:
    return [factor * v % Q for v in a]


def sigma(a: Poly) -> Poly:
    return [a[0] % Q] + [-a[N - k] % Q for k in range(1, N)]


ONE: Poly = [1] + [0] * (N - 1)


# Challenges.

VALUES = [
    [round(2 * math.cos(math.pi * (i * (2 * j + 1) % 512) / N) * 2**20) for j in range(N // 2)]
    for i in range(1, N // 2)
]


def half(data: bytes) -> Poly:
    keys = [int.from_bytes(data[at : at + 8], "little") for at in range(0, len(data), 8)]
    places = sorted(range(len(keys)), key=lambda place: (keys[place], place))[:PAIRS]
    found = [0] * (N // 2 - 1)
    for place in places:
        found[place] = -1 if keys[place] & 1 else 1
    return found


def at_roots(chosen: Poly) -> Poly:
    used = [(sign, VALUES[place]) for place, sign in enumerate(chosen) if sign]
    return [sum(sign * row[j] for sign, row in used) for j in range(N // 2)]


def challenges(label: str, seed: bytes, count: int, joint: float | None) -> list[Poly]:
    attempt = 0
    while True:
        found: list[Poly] = []
        draw = 0
        while len(found) < count:
            one = half(expanded(f"{label}/{attempt}/{draw}", seed, 8 * (N // 2 - 1)))
            draw += 1
            if max(map(abs, at_roots(one))) <= 24 << 20:
                found.append(one)
        total = [sum(v * v for v in column) for column in zip(*map(at_roots, found), strict=True)]
        if count == 1 or joint is None or max(total) <= (Fraction(joint) * 2**20) ** 2:
            return [[0, *one, 0, *[-v for v in reversed(one)]] for one in found]
        attempt += 1


# Reading.


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data = data
        self.at = 0

    def take(self, size: int) -> bytes:
        need(self.at + size <= len(self.data), "truncated")
        self.at += size
        return self.data[self.at - size : self.at]

    def words(self, data: bytes, count: int, bits: int) -> Poly:
        number = int.from_bytes(data, "little")
        need(number >> (count * bits) == 0, "padding")
        mask = (1 << bits) - 1
        text = [0] * count
        for index in range(count):  # byte by byte: shifting the whole number would be quadratic
            first = index * bits // 8
            piece = int.from_bytes(data[first : first + bits // 8 + 2], "little")
            text[index] = piece >> (index * bits % 8) & mask
        return text

    def residues(self, rows: int, width: int = N) -> list[Poly]:
        count = rows * width
        flat = self.words(self.take(-(-count * 54 // 8)), count, 54)
        need(all(v < Q for v in flat), "residue")
        return [flat[at : at + width] for at in range(0, count, width)]

    def response(self, rows: int, variance: Fraction) -> list[Poly]:
        low = math.isqrt(math.floor(variance * 16 / 25)).bit_length() - 1
        count = rows * N
        data = self.take(int.from_bytes(self.take(4), "little"))
        head = -(-count * (low + 1) // 8)
        need(len(data) > head, "response")
        words = self.words(data[:head], count, low + 1)
        bits = "".join(f"{byte:08b}"[::-1] for byte in data[head:])
        flat: Poly = []
        at = 0
        for word in words:
            stop = bits.find("0", at)
            need(stop >= 0, "unary")
            size = (stop - at << low) + word % (1 << low)
            need(size > 0 or not word >> low, "negative zero")
            flat.append(-size if word >> low else size)
            at = stop + 1
        need(len(bits) - at < 8 and "1" not in bits[at:], "unary padding")
        return [flat[start : start + N] for start in range(0, count, N)]


# The verifier.


def verify(statement: Statement, commitment: bytes, proof: bytes) -> None:
    """Raise `RejectedError` unless the proof holds."""
    layers, blocks = statement.layers, statement.blocks
    widths = [-(-length // (blocks * N)) for length, _ in layers]
    m, third = sum(widths), statement.edition == 3
    payload = m + KAPPA + LAM
    r2 = math.floor(Fraction(477, 100) ** 2 * blocks * 16 * N)
    margins = [margin for _, _, margin in statement.inequalities]
    equations = []
    for n, (_, bound) in enumerate(layers):
        columns_n = [*range(sum(widths[:n]), sum(widths[: n + 1])), payload + n]
        equations.append(Equation([(1, columns_n)], bound**2, n))
    count, slack2 = len(layers), 0
    if third:
        equations.append(Equation([(1, [*range(m, payload), payload + count])], r2, count))
        count += 1
    for normal, offset, margin in statement.inequalities:
        parts = zip(layers, accumulate(length for length, _ in layers), strict=True)
        reach = sum(
            math.isqrt(sum(x * x for x in normal[end - length : end]) * bound**2)
            for (length, bound), end in parts
        )
        need(reach + offset <= margin, "margin")
        base = math.isqrt(margin) + 1
        high, rest, low = ([payload + count + n] for n in range(3))
        v = placed(normal, layers, blocks)
        equations.append(Equation([(1, high), (1, rest)], margin // base, count + 1))
        equations.append(Equation([(base, high), (1, low)], offset, count + 2, v))
        count, slack2 = count + 3, slack2 + margin // base + base
    columns = payload + count + KAPPA + LAM
    rows1, rows2 = blocks + 3, (blocks + 1) * (blocks + 2) // 2
    rows = rows1 + rows2
    ms = KAPPA0 + rows + LAM0
    x2 = sum(b * b for _, b in layers) + slack2 + Fraction(477, 100) ** 2 * (blocks + 1) * 16 * N
    var1 = (24 * Fraction(ETA[blocks])) ** 2 * x2
    widened = 1 + Fraction(150_000, math.isqrt(blocks * 10**12))
    var3 = masked_by(x2, widened**2 * 256 * blocks, columns, sum(margins))
    var_s = Fraction(48 * 24) ** 2 * Fraction(106, 100) ** 2 * ms * N
    tag = cbor2.dumps(
        {
            "blocks": blocks,
            "layers": [list(layer) for layer in layers],
            "pairs": PAIRS,
            "q": Q,
            "ranks": [KAPPA, LAM, KAPPA0, LAM0],
            "ring": N,
            **({"randomness": r2} if third else {}),
            **({"margins": margins} if margins else {}),
        },
        canonical=True,
    )

    reader = Reader(commitment)
    need(reader.take(4) == b"PQC\x02", "magic of the commitment")
    flat = reader.residues(blocks * KAPPA)
    t = [flat[i * KAPPA : (i + 1) * KAPPA] for i in range(blocks)]
    need(reader.at == len(commitment), "end of the commitment")
    reader = Reader(proof)
    magic = b"PQL\x04" if third else b"PQL\x03"
    need(reader.take(36) == magic + hashed("params", tag), "head of the proof")
    mh, tau4, tau5 = (reader.take(32) for _ in range(3))
    ta, t0, tb1 = (reader.residues(each) for each in (KAPPA, KAPPA0, rows1))
    h = [[0, *row] for row in reader.residues(3, N - 1)]
    tb2 = reader.residues(rows2)
    z3, z, zs = (reader.response(*e) for e in ((blocks, var3), (columns, var1), (ms, var_s)))
    need(reader.at == len(proof), "end of the proof")

    # V0
    def norm2(array: list[Poly]) -> int:
        return sum(v * v for row in array for v in row)

    def top(array: list[Poly]) -> int:
        return max(abs(v) for row in array for v in row)

    need(norm2(z3) <= widened**2 * var3 * 256 * blocks, "norm of z3")
    need(norm2(z) <= Fraction(105, 100) ** 2 * var1 * N * columns, "norm of z")
    need(top(z) ** 2 <= 14**2 * var1, "entries of z")
    need(norm2(zs) <= Fraction(107, 100) ** 2 * var_s * N * ms, "norm of zs")
    need(top(zs) ** 2 <= 14**2 * var_s, "entries of zs")

    # The transcript.
    pp = hashed("pp", SEED, tag)
    shift: list[list[Poly]] = []
    if statement.centre is not None:
        shift = placed(statement.centre, layers, blocks)
        pp = hashed("around", pp, hashed("centre", tag, shift))
    for each in equations:
        if each.normal is not None:
            space = hashed("half-space", tag, each.normal, each.right.to_bytes(8, "little"))
            pp = hashed("within", pp, space)
    h1 = hashed("com", hashed("ctx", pp, cbor2.dumps(statement.context, canonical=True)), t, ta)
    tau1 = hashed("r1", h1, t0, tb1)
    tau2 = hashed("r2", tau1, z3)
    tau3 = hashed("r3", tau2, h)
    drawn = uniform("rho", tau2, 3 * (N + blocks + count))
    step = N + blocks + count
    rho = [drawn[k * step : k * step + N] for k in range(3)]
    theta = [drawn[k * step + N : k * step + N + blocks] for k in range(3)]
    mu = [drawn[k * step + N + blocks : (k + 1) * step] for k in range(3)]
    nu = [ONE, *challenges("nu", tau3, 2, None)]
    c = challenges("c", tau4, blocks, ETA[blocks])
    (c0,) = challenges("c0", tau5, 1, None)

    # V1
    a, s = matrix("A", KAPPA, m + LAM), matrix("S", KAPPA, count + LAM)
    if shift:
        t = [
            [add(t[i][k], neg(dot(a[k][:m], shift[i]))) for k in range(KAPPA)]
            for i in range(blocks)
        ]
    w = [
        add(
            dot(a[k], z[: m + LAM]),
            z[m + LAM + k],
            *(neg(mul(c[i], t[i][k])) for i in range(blocks)),
        )
        for k in range(KAPPA)
    ]
    tail = z[payload:]
    w += [
        add(dot(s[k], tail[: count + LAM]), tail[count + LAM + k], neg(mul(c[-1], ta[k])))
        for k in range(KAPPA)
    ]
    need(hashed("r4", tau3, tb2, w, mh) == tau4, "V1")

    # V2
    inner = [dot([sigma(form) for form in each], z) for each in forms(tau1, rho, columns)]
    linear = [mul(nu[k], inner[k]) for k in range(3)]
    v2 = [0] * N
    for each in equations:
        left = [0] * N
        for factor, places in each.squares:
            part = [z[place] for place in places]
            left = add(left, scale(factor, dot([sigma(p) for p in part], part)))
        for i, block in enumerate(each.normal or ()):
            left = add(left, neg(mul(c[i], dot([sigma(p) for p in block], z[:m]))))
        v2 = add(v2, mul(add(*(scale(mu[k][each.weight], nu[k]) for k in range(3))), left))
    for i in range(blocks):
        v2 = add(v2, mul(c[i], add(*(scale(theta[k][i], linear[k]) for k in range(3)))))
    v1 = [0] * N
    for k in range(3):
        known = sum(mu[k][each.weight] * each.right for each in equations)
        for i in range(blocks):
            known += theta[k][i] * sum(x * y for x, y in zip(rho[k], z3[i], strict=True))
        v1 = add(v1, mul(nu[k], [h[k][0] + known, *h[k][1:]]))

    # V3
    a0, b = matrix("A0", KAPPA0, rows + LAM0), matrix("B", rows, LAM0)
    row = [
        add(mul(c0, each), neg(zs[KAPPA0 + n]), neg(dot(b[n], zs[KAPPA0 + rows :])))
        for n, each in enumerate([*tb1, *tb2])
    ]
    w0 = [add(zs[n], dot(a0[n], zs[KAPPA0:]), neg(mul(c0, t0[n]))) for n in range(KAPPA0)]
    f1, f2 = neg(mul(c0, v1)), neg(mul(c0, v2))
    d, e = row[rows1 : rows1 + blocks], row[rows1 + blocks :]
    for i in range(blocks):
        weight = add(*(scale(theta[k][i], mul(nu[k], sigma(rho[k]))) for k in range(3)))
        f1 = add(f1, mul(weight, row[i]), d[i])
        f2 = add(f2, mul(mul(c[i], c[i]), d[i]))
    for k in range(3):
        f1 = add(f1, mul(nu[k], row[blocks + k]))
    for i in range(blocks):
        for j in range(i + 1, blocks):
            f2 = add(f2, mul(mul(c[i], c[j]), e.pop(0)))
    for i in range(blocks):
        f2 = add(f2, mul(c[i], e.pop(0)))
    f2 = add(f2, e.pop(0))
    need(hashed("r5", tau4, z, w0, f1, f2) == tau5, "V3")


def masked_by(x2: Fraction, room: Fraction, columns: int, margins: int) -> Fraction:
    """The variance of the masks of projections: as large as integers modulo q allow."""
    for gamma in range(32, 16, -1):
        variance = gamma**2 * 337 * x2
        short2 = 4 * variance * room / 26
        if short2 + 2 * margins < Q and (41 * N * columns) ** 2 * short2 < Q**2:
            return variance
    raise RejectedError("parameters")


def placed(
    values: Sequence[int], layers: Sequence[tuple[int, int]], blocks: int
) -> list[list[Poly]]:
    """Values in blocks of ring elements, each layer spread over all blocks."""
    found: list[list[Poly]] = [[] for _ in range(blocks)]
    start = 0
    for length, _ in layers:
        width = -(-length // (blocks * N))
        part = [int(v) for v in values[start : start + length]]
        part += [0] * (blocks * width * N - length)
        for i in range(blocks):
            for j in range(width):
                at = (i * width + j) * N
                found[i].append(part[at : at + N])
        start += length
    return found


def forms(tau1: bytes, rho: list[Poly], columns: int) -> list[list[Poly]]:
    """The vectors R'^T rho_k, as ring elements."""
    found: list[list[Poly]] = [[], [], []]
    sums = [subset_sums(values) for values in rho]
    for start in range(0, columns, 8):
        count = min(8, columns - start)
        data = expanded(f"R/{start}", tau1, count * N * 64)
        plus, minus = data[: len(data) // 2], data[len(data) // 2 :]
        for k in range(3):
            flat: Poly = []
            for column in range(count * N):
                p, q = (each[column * 32 : column * 32 + 32] for each in (plus, minus))
                flat.append((masked_sum(p, sums[k]) - masked_sum(q, sums[k])) % Q)
            found[k] += [flat[at : at + N] for at in range(0, len(flat), N)]
    return found


def subset_sums(values: Poly) -> list[list[int]]:
    """For each byte of a mask, the sum of the values that each of its 256 states selects."""
    selections = list(product((0, 1), repeat=8))
    groups = (values[at : at + 8] for at in range(0, N, 8))
    return [[sum(compress(group, bits)) for bits in selections] for group in groups]


def masked_sum(plane: bytes, sums: list[list[int]]) -> int:
    return sum(map(getitem, sums, plane, strict=False))
