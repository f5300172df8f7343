"""Decides who, apart from its author, can read a single update of a run; see docs/privacy.md.

All outputs take their privacy claim from here. `matrix` checks it by decrypting the run's traffic.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import plural
from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.membership import Membership, threshold_of
from tclearn.simulation.coalition.learning.combination.sum_sizes import (
    count_colluders_max,
    count_unmasking_min,
    find_safe_openers,
)
from tclearn.simulation.engine.findings import Invariant, Status
from tclearn.simulation.runs.stored.walk import walk_sound
from tclearn.simulation.runs.summary import Summary

_HONEST_MEMBERS_ONLY: Final = (
    "Encrypted updates are hidden from outsiders and from members that follow the protocol, "
    "but not from a member that cheats"
)
_SUM_LEAKS: Final = "sums can leak data"


class Reader(StrEnum):
    """The weakest observer that can read some update, as long as no algorithm is broken."""

    NETWORK = "anyone on the network"
    AUDITOR = "members and auditors"
    MEMBER = "every member"
    AUTHOR = "a round's leader and authors"
    LEADER = "each round's leader"
    KEY_HOLDER = "the key holder"
    MALICIOUS_MEMBER = "a malicious member"
    ATTACKERS = "this run's attackers"
    COLLUDERS = "colluders"


@dataclass(frozen=True, slots=True)
class Readers:
    """Who can read an update of a run."""

    weakest: Reader
    """The least privileged observer that can read an update."""
    summary: str
    """The protection and how far it holds, in one clause."""
    colluders_min: int | None = None
    """The fewest members that read an update together, if it takes several and that is known."""
    limit: str | None = None
    """The assumptions under which homomorphic encryption protects updates; None if it is not
    used."""

    @property
    def are_hidden(self) -> bool:
        """Whether updates are hidden from each single member, and none was found exposed."""
        return self.weakest is Reader.COLLUDERS

    @property
    def name(self) -> str:
        """The readers in a few words."""
        if self.colluders_min is None:
            return self.weakest.value
        return f"{self.colluders_min} or more colluders"


def find_readers(scenario: Scenario, facts: Summary, chain: Reference | None = None) -> Readers:
    """Determine who can read an update at the weakest moment of a run.

    Without the `chain`, a plaintext update is assumed to be the only one in its model, and no
    number of colluders is given for masked updates.
    """
    if scenario.encrypts_updates:
        return _find_readers_of_encrypted(scenario, facts)
    if scenario.hides_updates:
        return _find_readers_of_masked(facts, chain)
    summary = "updates are not hidden from other hospitals (no secure aggregation)"
    return Readers(_find_plaintext_reader(scenario, chain), summary)


def _find_plaintext_reader(scenario: Scenario, chain: Reference | None) -> Reader:
    if not scenario.seals_messages:
        return Reader.NETWORK

    # An update that is alone in its model is the difference of two models.
    sums = () if chain is None else _list_sums(chain)
    authors_min = min((size for _, size in sums), default=1)
    if authors_min == 1 or scenario.shows_updates:
        return Reader.MEMBER if scenario.seals_files else Reader.AUDITOR
    if authors_min == 2:
        return Reader.AUTHOR  # each subtracts its own update
    return Reader.LEADER


def _find_readers_of_masked(facts: Summary, chain: Reference | None) -> Readers:
    confidentiality = facts.verdicts.get(Invariant.CONFIDENTIALITY)
    if confidentiality is not None and confidentiality.verdict == Status.VIOLATED:
        summary = "updates are masked, but the attackers could read an honest hospital's update"
        return Readers(Reader.ATTACKERS, summary)
    if chain is None or chain.state is None:
        return Readers(Reader.COLLUDERS, f"updates are masked, but {_SUM_LEAKS}")

    # Colluders can fork the ledger under the weakest membership.
    count = min(count_unmasking_min(tuple(members.nodes)) for members in chain.state.memberships)

    # Only a poisoner search unmasks sums below a quorum; they resist n - quorum colluders.
    for members, size in _list_sums(chain):
        if size < threshold_of(members):
            count = min(count, len(members.nodes) - threshold_of(members) + 1)
    if count <= 1:
        summary = "updates are masked, but a single attacker can unmask one"
        return Readers(Reader.MALICIOUS_MEMBER, summary)
    summary = f"masks hide updates from up to {plural(count - 1, 'colluder')}, but {_SUM_LEAKS}"
    return Readers(Reader.COLLUDERS, summary, count)


def _find_readers_of_encrypted(scenario: Scenario, facts: Summary) -> Readers:
    def exposed_to(reader: Reader, why: str) -> Readers:
        clause = _HONEST_MEMBERS_ONLY + why
        return Readers(reader, clause, limit=f"{clause}.")

    if scenario.protection is not None and scenario.protection.aggregation == "he-single-key":
        return exposed_to(Reader.KEY_HOLDER, ": the key holder can decrypt each of them")
    if facts.cheats is None:  # the run has not ended, or did not record it
        return exposed_to(Reader.MALICIOUS_MEMBER, ", as far as this run's summary tells")
    count = facts.cheats.colluders_max
    if count is None:  # a stored run without proofs of well-formed ciphertexts
        why = ": nothing proves that a ciphertext is well formed or holds the proven update"
        return exposed_to(Reader.MALICIOUS_MEMBER, why)
    if count == 0:
        openers = find_safe_openers(scenario)
        attackers = plural(count_colluders_max(scenario, openers), "attacker")
        return exposed_to(
            Reader.MALICIOUS_MEMBER,
            ": a leader can have two sums decrypted, and subtract one from the other. "
            f"To withstand {attackers}, write protection.openers: {openers}; "
            f"a round then needs {openers} hospitals",
        )
    return Readers(
        Reader.COLLUDERS,
        f"encryption hides updates from up to {plural(count, 'colluder')}, but {_SUM_LEAKS}",
        colluders_min=count + 1,
        limit=(
            f"With at most {plural(count, 'attacker')} among {len(scenario.hospitals)} members, "
            "only one sum of updates is decrypted per round. The sum can still leak information. "
            "A trusted dealer generates the key, and the protocol has had no external review."
        ),
    )


def _list_sums(chain: Reference) -> Iterator[tuple[Membership, int]]:
    """The members and the number of updates of each model and unmasked sum, on every branch."""
    for replica in (chain.directory, *chain.rivals):
        for step in walk_sound(replica):
            body, kind = step.block.core.body, step.block.core.type
            if isinstance(body, CollectionCandidate) and kind is not RecordType.COLLECTED:
                continue  # its masks were never removed
            if isinstance(body, ModelCandidate | CollectionCandidate) and body.updates:
                yield step.after.members, len(body.updates)
