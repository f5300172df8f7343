"""Computes pure functions once, where runs, their audits and their replays would repeat them.

Each is remembered by all of its arguments, so no result changes. Other processes
compute for themselves, and so do the tests of the core packages, which test these very functions.
"""

from functools import lru_cache, partial, wraps
from io import StringIO

import pytest
import vl_convert
from ruamel.yaml import YAML

from tclearn.config.parsing import yaml_loader
from tclearn.crypto import norm_proof
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys import signature

_SIGNATURES_MAX = 8192
_TEXT_LENGTH_MAX = 10_000
"""Longer YAML texts are rare, and their events are large."""
_TEXTS_MAX = 512

_load_verifier = signature._verifier
_verify_proof = norm_proof.verify
_draw = vl_convert.vegalite_to_svg
_valid_proofs = set()
_drawings = {}


@lru_cache(_SIGNATURES_MAX)
def _is_signed(provider, public_key, signed, message, context):
    return _load_verifier(provider, public_key)(signed, message, context)


@wraps(_verify_proof)  # tests inspect this public function
def _verify_proof_once(params, commitment, proof, context, *, around=None, within=()):
    half_spaces = tuple(half_space.digest for half_space in within)
    claim = params, sha256(commitment), sha256(proof), context, around, half_spaces
    if claim not in _valid_proofs:
        _verify_proof(params, commitment, proof, context, around=around, within=within)
        _valid_proofs.add(claim)


def _draw_once(specification, **options):
    key = repr((specification, options))
    if key not in _drawings:
        _drawings[key] = _draw(specification, **options)
    return _drawings[key]


@lru_cache(_TEXTS_MAX)
def _known_events(_text):
    """The cache of a text's YAML events, which stays empty until the text is fully parsed."""
    return []


@lru_cache(_TEXTS_MAX)
def _known_dump(_tree_repr, _width, _style):
    """The cache of a tree's YAML text, which stays empty until the tree is fully written."""
    return []


class _RememberingYaml(YAML):
    """Caches the YAML library's texts and events; the program still builds each value from them."""

    def dump(self, data, stream):
        known = _known_dump(repr(data), self.width, self.default_flow_style)
        if not known:
            super().dump(data, text := StringIO())
            known.append(text.getvalue())
        stream.writelines(known)

    def parse(self, stream):
        known = _known_events(stream) if len(stream) <= _TEXT_LENGTH_MAX else []
        if known:
            yield from known
            return
        events = []
        for event in super().parse(stream):
            events.append(event)
            yield event
        known[:] = events


def memoise(patch: pytest.MonkeyPatch) -> None:
    """Replace the functions for as long as the patch lasts."""
    patch.setattr(signature, "_verifier", lambda *key: partial(_is_signed, *key))
    patch.setattr(norm_proof, "verify", _verify_proof_once)
    patch.setattr(yaml_loader, "YAML", _RememberingYaml)
    patch.setattr(vl_convert, "vegalite_to_svg", _draw_once)


def draw_anew(patch: pytest.MonkeyPatch) -> None:
    """Stop caching charts, for tests that compare two: Vega numbers its ids globally."""
    patch.setattr(vl_convert, "vegalite_to_svg", _draw)
