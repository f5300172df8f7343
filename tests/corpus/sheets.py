"""Attacks on score sheets and invitations: all voters have signed, so that only these are wrong.

Four hospitals submit and score, so a model needs three sheets. A case changes the second model.
"""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.committee import NOBODY, SCORE_MAX, Invitation, Sheet, pack_scores
from tests.support.forge import Forge, grow, model_bytes, start

from .attacks import H1, H2, H3, H4, STRANGER, Attack, Scene, resealed
from .proofs import put_chain
from .selection import listing

ALL = (H1, H2, H3, H4)


def scored(forge, state, authors=ALL, scorers=ALL, invited=NOBODY, score=7.0):
    """A model whose every update has the same score in every sheet."""
    return replace(
        forge.model(state, model_bytes(state.accepted_count + 1)),
        scheme="fedavg",
        updates=tuple(UpdateEntry(author, sha256(author.encode()), 90) for author in authors),
        submitted=listing(dict.fromkeys(authors)),
        sheets=tuple(Sheet(scorer, pack_scores([score] * len(authors))) for scorer in scorers),
        invited=invited,
    )


def recorded(*, first_invites=NOBODY, is_lost=False, signed=None, edit=None, **changes) -> Attack:
    """A chain of two models. The second has the sheets' signatures of the model `signed`."""

    def write(scene: Scene) -> None:
        forge = Forge(round_count=2 + is_lost)

        def seal(state, candidate):
            core = forge.core(state, RecordType.ACCEPTED, candidate)
            return forge.seal(core, accepting=forge.voters)

        blocks = [forge.genesis()]
        state = start(blocks[0])
        blocks.append(first := seal(state, scored(forge, state, invited=first_invites)))
        state = grow(state, first)
        if is_lost:
            blocks.append(forge.absent(state))
            state = grow(state, blocks[-1])
        candidate = scored(forge, state, **changes)
        block = seal(state, candidate if edit is None else edit(candidate))
        if signed is not None:
            other = first if signed == "first" else seal(state, scored(forge, state, **signed))
            block = resealed(block, scorers=other.seal.scorers)
        put_chain(scene, forge, [*blocks, block])

    return write


def _with_a_short_sheet(model):
    return replace(model, sheets=(Sheet(H1, (7,)), *model.sheets[1:]))


_ALL_FALSE = ", ".join(["BAD_ATTESTATION_SIGNATURE h1 2"] * 4)
_TWO = Invitation(scorers=(H1, H2))

SHEETS: Mapping[str, tuple[Attack, str]] = {
    "sheets_sound": (recorded(), ""),
    "sheets_altered": (recorded(signed={"score": 8}), _ALL_FALSE),
    "sheets_of_the_round_before": (recorded(signed="first"), _ALL_FALSE),
    "sheets_after_a_dropped_update": (recorded(authors=ALL[:3], signed={}), _ALL_FALSE),
    "sheet_without_a_signature": (recorded(signed={"scorers": ALL[:3]}), "BAD_ATTESTATION h1 2"),
    "sheet_twice": (recorded(scorers=(H1, H1, H2, H3)), "BAD_SCHEMA h1 2"),
    "sheet_of_a_stranger": (recorded(scorers=(*ALL, STRANGER)), "BAD_SUBMITTED h1 2"),
    "sheet_too_short": (recorded(edit=_with_a_short_sheet), "BAD_SUBMITTED h1 2"),
    "sheet_with_the_lowest_score": (recorded(score=-SCORE_MAX), ""),
    "sheet_with_a_huge_score": (recorded(score=SCORE_MAX * 1.0000002), "BAD_SCHEMA h1 2"),
    "sheet_with_nan": (recorded(score=float("nan")), "BAD_SCHEMA h1 2"),
    "sheets_without_a_list_of_updates": (
        recorded(edit=lambda model: replace(model, submitted=())),
        "BAD_SUBMITTED h1 2",
    ),
    "sheets_hidden_down_to_the_minimum": (recorded(scorers=ALL[:3]), ""),
    "sheets_hidden_below_the_minimum": (recorded(scorers=ALL[:2]), "BAD_SELECTION h1 2"),
    "sheets_of_those_invited": (recorded(first_invites=_TWO, scorers=(H1, H2)), ""),
    "sheets_of_half_of_those_invited": (
        recorded(first_invites=_TWO, scorers=(H1,)),
        "BAD_SELECTION h1 2",
    ),
    "sheet_of_one_not_invited": (
        recorded(first_invites=_TWO, scorers=ALL[:3]),
        "BAD_SUBMITTED h1 2",
    ),
    "sheets_of_all_after_a_lost_round": (recorded(first_invites=_TWO, is_lost=True), ""),
    "sheets_of_those_invited_before_a_lost_round": (
        recorded(first_invites=_TWO, is_lost=True, scorers=(H1, H2)),
        "BAD_SELECTION h1 3",
    ),
}
"""The attacks, each with its findings as ``code replica height``."""
