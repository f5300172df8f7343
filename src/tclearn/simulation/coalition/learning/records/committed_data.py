"""Sets up the records of all hospitals for a run in which data arrive or are withdrawn.

It gives each hospital its `OwnRecords` with their salts, and computes the commitments to the
initial data for the genesis block.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data.timeline import Timeline
from tclearn.ledger.format.data_blocks import (
    FirstBlocks,
)
from tclearn.ledger.format.genesis import DataCommitment, DataCommitments
from tclearn.ledger.storage.salt_secrets import SaltSecrets

from .committed_sets import BlockRules, CommittedSet, GlobalRecords
from .own_records import OwnRecords
from .salts import RandomSalts, SeedSalts, assign_set_salts, derive_set_salts, sets_digest


class CommittedData:
    """All hospitals' records, if data arrive or are withdrawn. No hospital holds this."""

    def __init__(
        self,
        timeline: Timeline,
        hospitals: Sequence[NodeId],
        seed: int,
        secrets: Mapping[NodeId, SaltSecrets] | None = None,
        *,
        salt: str | None = None,
        lists: Mapping[str, Sequence[Sequence[str]]] | None = None,
        keyed: bool = True,
        states_quality: bool = True,
    ) -> None:
        """Salts come from the hospitals' `secrets` if there are any, and otherwise from `seed`.

        Args:
            salt: The scenario's `salt`, which is added to the seed.
            lists: By hospital, the ids of each of its withdrawal lists.
            keyed: False for a ledger whose format has no keyed digests.
            states_quality: False with differential privacy: a block's quality has no noise.
        """
        self._lists = lists or {}
        self._keyed = keyed
        self.timeline = timeline
        shared = timeline.global_set, timeline.test_set
        self._sets = (*timeline.train, *timeline.local, *shared, *timeline.experts)
        if secrets is None:
            salts = derive_set_salts(self._sets, seed, salt, keyed=keyed)
        else:
            salts = assign_set_salts(timeline, [secrets[node] for node in hospitals])
        rules = BlockRules(
            calendar=timeline.calendar if timeline.used else None,
            image_shape=timeline.first.image_shape,
            keyed=keyed,
            states_quality=states_quality,
        )
        self.global_set = GlobalRecords(timeline.global_set, salts[timeline.global_set], rules)
        experts = dict(zip(hospitals, timeline.experts, strict=bool(timeline.experts)))
        self.hospitals = {
            node: OwnRecords(
                node=node,
                train=CommittedSet(train, salts[train], rules),
                local=CommittedSet(local, salts[local], rules),
                experts=experts.get(node),
                global_set=self.global_set,
                salts=SeedSalts(salts[train]) if secrets is None else RandomSalts(secrets[node]),
            )
            for node, train, local in zip(hospitals, timeline.train, timeline.local, strict=True)
        }

    @property
    def secrets(self) -> Mapping[NodeId, SaltSecrets]:
        """The current secrets of each hospital; empty unless salts are random."""
        return {
            node: own.salts.stored_secrets
            for node, own in self.hospitals.items()
            if own.salts.stored_secrets
        }

    def founding(self) -> DataCommitments:
        """Return the commitments to the initial data, which go into the genesis block."""
        blocks = {node: own.train.block(0) for node, own in self.hospitals.items()}
        global_block = self.global_set.block(0)
        calendar = self.timeline.calendar
        hospitals = tuple(
            DataCommitment(node, block.root, self.hospitals[node].local.block(0).root, block.rows)
            for node, block in sorted(blocks.items())
        )
        year = calendar.rounds_per_year if calendar else None
        first = FirstBlocks(blocks, global_block, year, random_salts=bool(self.secrets))
        if self._keyed:
            shared = self.global_set.salts.key
            first = replace(
                first,
                withdrawals={node: self._commit_to_lists(node) for node in self.hospitals},
                sets=digest("tclearn/sets/v1", [shared, sets_digest(self._sets)]),
            )
        return DataCommitments(global_block.root, hospitals, first)

    def _commit_to_lists(self, node: NodeId) -> Digest:
        lists: list[Value] = [[*ids] for ids in self._lists.get(node, ())]
        return digest("tclearn/withdrawals/v1", [self.hospitals[node].train.salts.key, lists])
