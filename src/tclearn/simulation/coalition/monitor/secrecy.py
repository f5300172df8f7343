"""Checks the invariants of secure aggregation: confidentiality, and exact sums.

`confidentiality` uses what hospitals actually reveal, and what Byzantine hospitals hold: their
pairwise seeds and the shares dealt to them. An honest update is exposed if all its masks are, or if
recovered sums differ in that update alone. `opening` compares each total of an accepted model with
the integers that its authors trained.

Source: docs/spec/secure-aggregation.md.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger import chain
from tclearn.ledger.epochs import Epoch
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.block import Block, RecordType, core_hash
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import OWN, CollectionCandidate
from tclearn.ledger.secure_aggregation.messages import SeedMessage
from tclearn.ledger.state import epoch_of
from tclearn.ledger.storage.stores import Blobs

from ...adversaries import lying_hospitals
from ...engine.findings import NOBODY, Invariant, InvariantFinding, Status
from ..bootstrap import Coalition
from ..learning.norms import Norm

_SLOTS_UNTIL_MODEL_MAX: Final = 2
"""The most slots between a collection of masked updates and the model built from it."""

_SeedOwners: TypeAlias = frozenset[NodeId]
"""Identifies a seed: one hospital for its own mask, or two for their pairwise mask."""
_Authors: TypeAlias = frozenset[NodeId]
"""Identifies a sum within its slot: the hospitals whose updates it contains."""
_Trained: TypeAlias = tuple[int, NDArray[np.int64]]
"""The slot of an update, and the integers that its author trained."""


class SecrecyChecker:
    """Checks confidentiality and exact sums in a run with masked or encrypted updates."""

    def __init__(
        self,
        norm: Norm,
        genesis: Block,
        members: Collection[NodeId],
        honest: Collection[NodeId],
        files: Blobs,
    ) -> None:
        """Watch the `members` of all times, of whom the `honest` follow the protocol.

        If the genesis has updates encrypted and not masked, they are claimed to be hidden from
        Byzantine hospitals. `files` has the totals of accepted models.
        """
        self._norm, self._files = norm, files
        first = chain.start(genesis, core_hash(genesis.core))
        self._masks = first.genesis.masks
        """Whether updates are masked; only then is confidentiality reported."""
        self._states = {first.head: first}
        """By core hash, the state after each block of every branch."""
        self._epochs: list[Epoch] = []
        """The epochs of all branches, in the order in which they were first recorded."""
        self._honest = frozenset(honest)
        self._liars = frozenset(members) - self._honest
        self._trained: dict[UpdateEntry, _Trained] = {}
        """The submitted updates, until their sum is checked or can no longer become a model."""
        self._revealed_by: dict[tuple[int, _SeedOwners], set[NodeId]] = {}
        """By slot and seed, the hospitals whose shares are public. A seed that was revealed itself
        counts as the shares of all members."""
        self._opened: dict[int, set[_Authors]] = {}
        """By slot, the sums that were collected; only a fork gives a slot more than one."""
        self._violations: dict[Invariant, InvariantFinding] = {}
        """The first violation of each invariant."""
        self._checked_sum_count = 0
        """The number of accepted totals that were compared with the trained updates."""
        self._recovery_failures: dict[int, set[str]] = {}
        """By slot, the reasons for which honest hospitals failed to recover its sum."""
        self._settled: set[int] = set()
        """The slots whose failures are not reported, because a model or a conviction followed."""

    def submitted(self, slot: int, entry: UpdateEntry, integers: NDArray[np.int64]) -> None:
        """Note the integers behind an update."""
        self._trained[entry] = slot, integers

    def heard(self, message: object, time_us: int) -> None:
        """Note the seeds, and the shares of seeds, that a hospital reveals."""
        if not isinstance(message, SeedMessage) or message.author in self._liars:
            return  # what liars hold counts as known in any case
        # A revealed seed belongs to the last collection before its message.
        earlier = (slot for slot in self._opened if slot < message.slot)
        slot = max(earlier, default=message.slot - 1)
        epoch = self._find_epoch(slot, message.author)
        if epoch is None:
            return
        members = epoch.candidate.members
        everybody = set(members)
        if message.own_seed:
            self._revealed_by[slot, frozenset({message.author})] = everybody
        for partner, _ in message.pairs:
            self._revealed_by[slot, frozenset({message.author, partner})] = everybody
        for author, number, _ in message.shares:
            partners = [member for member in members if member != author]
            secret = {author} if number == OWN else {author, *partners[number - 1 : number]}
            self._revealed_by.setdefault((slot, frozenset(secret)), set()).add(message.author)
        self._check_masks(epoch, slot, time_us)

    def recovery_failed(self, node: NodeId, slot: int, why: str) -> None:
        """Note a hospital's reason why the sum of a slot was not recovered."""
        if node in self._honest:
            self._recovery_failures.setdefault(slot, set()).add(why)

    def settled(self, slot: int) -> None:
        """Stop reporting a slot's failed sum: it was recovered after all, or a cheat was found."""
        self._settled.add(slot)

    def appended(self, block: Block, time_us: int) -> None:
        """Check a new block's sum: its authors for leaks, or its total against the updates."""
        self._follow(block)
        body = block.core.body
        if isinstance(body, CollectionCandidate):
            authors = frozenset(entry.author for entry in body.updates)
            opened = self._opened.setdefault(block.core.slot, set())
            if authors not in opened:
                opened.add(authors)
                self._check_sets(opened, time_us)
            return
        if isinstance(body, ModelCandidate) and block.core.type is RecordType.ACCEPTED:
            self._check_total(body, time_us)
        last = block.core.slot - _SLOTS_UNTIL_MODEL_MAX
        if isinstance(body, ModelCandidate):
            self._settled.update(range(last, block.core.slot))
        self._trained = {
            entry: trained for entry, trained in self._trained.items() if trained[0] > last
        }

    def findings(self) -> Mapping[Invariant, InvariantFinding]:
        """Return the status of `opening` and, if updates are masked, of `confidentiality`."""
        held = {Invariant.OPENING: "; ".join(self._report_sums())}
        if self._masks:
            held[Invariant.CONFIDENTIALITY] = f"no honest update is exposed to {self._attackers}"
        return {
            invariant: self._violations.get(
                invariant, InvariantFinding(Status.HELD, reason) if self._honest else NOBODY
            )
            for invariant, reason in held.items()
        }

    def _follow(self, block: Block) -> None:
        """Follow every branch of the ledger, because each may have keys of its own."""
        before, value = self._states.get(block.core.prev), core_hash(block.core)
        if before is None or before.ended or value in self._states:
            return
        after = self._states[value] = chain.extend(before, block, value)
        if block.core.type is RecordType.EPOCH:
            self._epochs.append(epoch_of(after))

    def _find_epoch(self, slot: int, holder: NodeId) -> Epoch | None:
        """The keys that a hospital held in a slot."""
        earlier = (epoch for epoch in reversed(self._epochs) if epoch.candidate.since <= slot)
        return next((epoch for epoch in earlier if holder in epoch.candidate.members), None)

    def _report_sums(self) -> Iterator[str]:
        """Report the recovered sums, and why the others failed."""
        yield f"{self._checked_sum_count} recovered sums match the trained updates"
        lost: dict[str, list[str]] = {}
        for slot in sorted(self._recovery_failures.keys() - self._settled):
            lost.setdefault(", ".join(sorted(self._recovery_failures[slot])), []).append(str(slot))
        for why, slots in lost.items():
            which = "that of slot" if len(slots) == 1 else "those of slots"
            yield f"{which} {', '.join(slots)} could not be recovered: {why}"

    @property
    def _attackers(self) -> str:
        return ", ".join(sorted(self._liars, key=natural_sort_key)) or "an eavesdropper"

    def _check_masks(self, epoch: Epoch, slot: int, time_us: int) -> None:
        """Check that attackers can unmask only the sum of all honest updates."""
        groups = [
            group
            for group in self._groups(epoch, slot)
            if all(self._is_known(epoch, slot, frozenset({author})) for author in group)
        ]
        exposed = next((group[0] for group in groups if len(group) == 1), None)
        if exposed is not None:
            reason = (
                f"all masks of {exposed}'s update of slot {slot} are exposed to {self._attackers}"
            )
            self._violate(Invariant.CONFIDENTIALITY, reason, time_us)
        elif len(groups) > 1:
            names = " and ".join(groups[0])
            reason = f"the sum of {names} alone, of slot {slot}, is exposed to {self._attackers}"
            self._violate(Invariant.CONFIDENTIALITY, reason, time_us)

    def _groups(self, epoch: Epoch, slot: int) -> Iterator[list[NodeId]]:
        """Yield the groups of honest hospitals that share secrets unknown to attackers."""
        left = sorted(self._honest & set(epoch.candidate.members))
        while left:
            group = [left.pop(0)]
            for author in group:  # which grows
                joined = [
                    partner
                    for partner in left
                    if not self._is_known(epoch, slot, frozenset({author, partner}))
                ]
                left = [partner for partner in left if partner not in joined]
                group += joined
            yield group

    def _is_known(self, epoch: Epoch, slot: int, secret: _SeedOwners) -> bool:
        """Whether the revealed shares and the attackers' own suffice to recover a secret."""
        shown = self._revealed_by.get((slot, secret), set())
        liars = self._liars & set(epoch.candidate.members)
        return len(shown | liars) >= epoch.threshold

    def _check_sets(self, opened: Collection[_Authors], time_us: int) -> None:
        """Check that no combination of the sums of one slot reveals an honest update."""
        honest = sorted(self._honest)
        sums = np.array([[node in authors for node in honest] for authors in opened], float)
        for node, unit_vector in zip(honest, np.eye(len(honest)), strict=True):
            if np.linalg.matrix_rank(np.vstack((sums, unit_vector))) == np.linalg.matrix_rank(sums):
                reason = f"the recovered sums of one slot reveal the update of {node}"
                self._violate(Invariant.CONFIDENTIALITY, reason, time_us)

    def _check_total(self, body: ModelCandidate, time_us: int) -> None:
        integers = [self._trained[entry][1] for entry in body.updates if entry in self._trained]
        if body.total is None or len(integers) < len(body.updates):
            return  # judged before, or the updates were lost when the run was killed
        try:
            actual = self._norm.integers_in(self._files.get(body.total))
        except BlobError:
            return  # what a hospital cannot read is its replica's to report
        self._checked_sum_count += 1
        for entry in body.updates:
            del self._trained[entry]
        if not np.array_equal(actual, np.sum(integers, axis=0)):
            names = ", ".join(entry.author for entry in body.updates)
            reason = f"an accepted sum differs from the sum of the updates that {names} trained"
            self._violate(Invariant.OPENING, reason, time_us)

    def _violate(self, invariant: Invariant, reason: str, time_us: int) -> None:
        self._violations.setdefault(invariant, InvariantFinding(Status.VIOLATED, reason, time_us))


def make_secrecy_checker(
    scenario: Scenario, coalition: Coalition, files: Blobs
) -> SecrecyChecker | None:
    """The checker of the secrecy of a run's updates; None if they travel in plaintext."""
    norm, section = coalition.plan.norm, scenario.protection
    if norm is None or section is None or section.aggregation == "clear":
        return None
    honest = set(coalition.nodes) - lying_hospitals(scenario.faults)
    return SecrecyChecker(norm, coalition.genesis, coalition.nodes, honest, files)
