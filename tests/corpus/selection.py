"""Attacks on the list of submitted updates: all have signed, so that only the list is wrong.

The coalition has selection and proofs. In its first round all four hospitals submit, and h4 is
outranked; a case changes that candidate before anybody signs.
"""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import ModelCandidate, Submission, UpdateEntry
from tclearn.ledger.format.protection import EpochRule
from tclearn.ledger.format.selection import ComparisonRule, SelectionRule
from tests.support.forge import ROW_COUNT, Forge, model_bytes, small_rule, start

from .attacks import H1, H2, H3, H4, STRANGER, Attack, Scene, resealed
from .hidden import HIDING, accepted, attack, collection, epoch
from .proofs import put_chain

RULE = SelectionRule(leave_out=None, decay_ppm=0, tolerance=100)
COSTS = {H1: 10, H2: 20, H3: 30, H4: 40}
CLIPPING = replace(RULE, clips=True)
HARMLESS = {H1: -30, H2: -20, H3: -10, H4: 0}


def coalition(**changes) -> Forge:
    """Four hospitals with selection and proofs, for one round; `changes` are to its genesis."""
    forge = Forge(round_count=1, norm=small_rule())
    genesis = replace(forge.founding.body, **{"selection": RULE, **changes})
    forge.founded = replace(forge.founding, body=genesis)
    return forge


def listing(costs) -> tuple[Submission, ...]:
    return tuple(Submission(each, sha256(each.encode()), cost) for each, cost in costs.items())


def recorded(
    *,
    kept=(H1, H2, H3),
    left_out=(H4,),
    costs=COSTS,
    edit_left_out=lambda entry, _: entry,
    edit_attestations=tuple,
    record_type=RecordType.ACCEPTED,
    **genesis_changes,
) -> Attack:
    """A chain of one candidate, by default a sound one."""

    def write(scene: Scene) -> None:
        forge = coalition(**genesis_changes)
        genesis = forge.genesis()
        state = start(genesis)
        model = replace(forge.model(state, model_bytes(1)), scheme="fedavg")

        def of(authors) -> ModelCandidate:
            entries = tuple(UpdateEntry(each, sha256(b"update"), 90) for each in authors)
            return forge.proven(state, replace(model, updates=entries))

        candidate = of(kept)
        others = of(left_out).updates if left_out else ()
        candidate = replace(
            candidate,
            left_out=tuple(edit_left_out(each, candidate) for each in others),
            submitted=listing(costs),
        )
        accepting = forge.voters if record_type is RecordType.ACCEPTED else ()
        block = forge.seal(forge.core(state, record_type, candidate), accepting=accepting)
        block = resealed(block, attestations=edit_attestations(block.seal.attestations))
        put_chain(scene, forge, [genesis, block])

    return write


def selection_with_masks(scene: Scene) -> None:
    scene.put([coalition(epochs=EpochRule(2, masks=True)).genesis()])


def comparison_with_masks(scene: Scene) -> None:
    epochs = EpochRule(2, masks=True)
    scene.put([coalition(epochs=epochs, selection=None, comparison=ComparisonRule(3)).genesis()])


def _with_a_kept_proof(entry: UpdateEntry, candidate: ModelCandidate) -> UpdateEntry:
    return replace(entry, proof=candidate.updates[0].proof)


def _with_a_false_last(seals):
    return (*seals[:-1], replace(seals[-1], signature=bytes(64)))


SELECTION: Mapping[str, tuple[Attack, str]] = {
    "selection_sound": (recorded(), ""),
    "selection_after_a_refusal": (
        recorded(kept=(H1, H2), left_out=(H3, H4), costs={**COSTS, H4: None}),
        "",
    ),
    "selection_with_masks": (selection_with_masks, "BAD_GENESIS h1 0"),
    # The list
    "submitted_is_absent": (recorded(costs={}), "BAD_SUBMITTED h1 1"),
    "submitted_lacks_one": (recorded(costs={H1: 10, H2: 20, H3: 30}), "BAD_SUBMITTED h1 1"),
    "submitted_has_one_more": (recorded(left_out=()), "BAD_SUBMITTED h1 1"),
    "submitted_unsorted": (recorded(costs=dict(reversed(COSTS.items()))), "BAD_SCHEMA h1 1"),
    "submitted_with_a_huge_cost": (recorded(costs={**COSTS, H4: 2**63}), "BAD_SCHEMA h1 1"),
    "submitted_with_costs_and_no_rule": (recorded(selection=None), "BAD_SUBMITTED h1 1"),
    "submitted_among_masked_updates": (
        attack(HIDING, epoch, collection, accepted(submitted=listing(dict.fromkeys(COSTS)))),
        "BAD_SUBMITTED h1 3",
    ),
    # The updates that are left out
    "left_out_and_kept": (
        recorded(left_out=(H3, H4), edit_attestations=lambda seals: (*seals[:3], seals[-1])),
        "BAD_SUBMITTED h1 1",
    ),
    "left_out_of_a_stranger": (
        recorded(left_out=(STRANGER,), costs={H1: 10, H2: 20, H3: 30, STRANGER: 40}),
        "BAD_AUTHOR h1 1",
    ),
    "left_out_with_too_many_rows": (
        recorded(edit_left_out=lambda entry, _: replace(entry, sample_count=ROW_COUNT + 1)),
        "BAD_CONSENT h1 1",
    ),
    "left_out_without_a_proof": (
        recorded(edit_left_out=lambda entry, _: replace(entry, proof=None)),
        "BAD_NORM h1 1",
    ),
    "left_out_with_a_false_proof": (
        recorded(edit_left_out=_with_a_kept_proof),
        "NORM h1 1, BAD_PROOF - 1",
    ),
    "left_out_without_a_signature": (
        recorded(edit_attestations=lambda seals: seals[:-1]),
        "BAD_ATTESTATION h1 1",
    ),
    "left_out_with_a_false_signature": (
        recorded(edit_attestations=_with_a_false_last),
        "BAD_ATTESTATION_SIGNATURE h1 1",
    ),
    # The choice
    "selection_lists_nothing": (recorded(left_out=(), costs={}), "BAD_SELECTION h1 1"),
    "selection_of_too_few": (
        recorded(kept=(H1, H2), left_out=(), costs={H1: 10, H2: 20}),
        "BAD_SELECTION h1 1",
    ),
    "selection_keeps_one_without_a_cost": (
        recorded(costs={**COSTS, H1: None}),
        "BAD_SELECTION h1 1",
    ),
    "selection_keeps_the_costliest": (recorded(costs={**COSTS, H1: 41}), "BAD_SELECTION h1 1"),
    "selection_leaves_out_two": (recorded(kept=(H1, H2), left_out=(H3, H4)), "BAD_SELECTION h1 1"),
    "selection_keeps_all_harmless": (
        recorded(kept=(H1, H2, H3, H4), left_out=(), costs=HARMLESS, selection=CLIPPING),
        "",
    ),
    "selection_leaves_out_a_harmless_one": (
        recorded(costs=HARMLESS, selection=CLIPPING),
        "BAD_SELECTION h1 1",
    ),
    "selection_keeps_a_harmful_one": (
        recorded(kept=(H1, H2, H3, H4), left_out=(), costs={**HARMLESS, H4: 1}, selection=CLIPPING),
        "BAD_SELECTION h1 1",
    ),
    "comparison_of_too_few": (
        recorded(
            left_out=(),
            costs=dict.fromkeys((H1, H2, H3)),
            selection=None,
            comparison=ComparisonRule(4),
        ),
        "BAD_SELECTION h1 1",
    ),
    "comparison_with_masks": (comparison_with_masks, "BAD_GENESIS h1 0"),
    "selection_that_was_turned_down": (
        recorded(costs={**COSTS, H1: 41}, record_type=RecordType.REJECTED),
        "",
    ),
}
"""The attacks, each with its findings as ``code replica height``."""
