"""Replaces the updates of colluders by those of their `JointAttack`, which is computed once."""

from collections.abc import Mapping, Set
from dataclasses import replace
from typing import TypeAlias

from tclearn.config.faults import hospital_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.attacks.attack import Attack
from tclearn.fl.update import Delta
from tclearn.fl.validation.validate import AcceptanceThreshold
from tclearn.ledger.state import ChainState

from ..attacks.colluders import VoteLimits
from ..attacks.hiding import Deltas, Turn
from ..attacks.joint_attack import JointAttack, find_vote_limits
from ..attacks.kept_attacks import CHOICE, keep_on_gpu
from ..attacks.vote_preview import Voters
from ..norms import Norm
from ..records.committed_sets import holdings_of
from .begun_trainings import BegunTrainings, make_room
from .update_maker import RoundStart

_JointKey: TypeAlias = tuple[int, bytes, Attack, VoteLimits]
"""The slot, base file, attack and limits that colluders must share to act together."""


class Collusion:
    """Computes and caches the updates that the colluders of a run submit."""

    def __init__(self, voters: Voters, *, together: bool) -> None:
        """Start with no updates; with `together`, all instances train in every round."""
        self.voters = voters
        self._together = together
        self._updates: dict[_JointKey, Mapping[NodeId, Delta]] = {}
        self.agreed_authors: dict[int, Set[NodeId]] = {}
        """By slot, the authors whose updates adaptive attackers want their leader to show."""

    def forget(self, height: float) -> None:
        """Free the updates of the slots up to a height."""
        self._updates = {key: deltas for key, deltas in self._updates.items() if key[0] > height}

    def choose_update(
        self,
        trainings: BegunTrainings,
        this_round: RoundStart,
        instance: str,
        attack: Attack,
        threshold: AcceptanceThreshold,
        norm: Norm | None,
        turn: Turn | None,
    ) -> Delta:
        """Return a colluder's update, computed now because the records may change later."""
        limits = find_vote_limits(trainings.maker.plan, threshold, this_round.number)
        key = this_round.slot, this_round.base_file, attack, limits
        node = NodeId(hospital_of(instance))
        earlier_updates = self._updates.get(key, {})
        if node in earlier_updates:
            return earlier_updates[node]

        make_room(self._updates)
        foreseen = trainings if turn is None else self._with_next_records(trainings, turn.state)
        maker = foreseen.maker
        instances = maker.list_training_with(instance) if self._together else [instance]
        colluders = JointAttack(
            attack=attack,
            instance=instance,
            threshold=threshold,
            plan=replace(maker.plan, global_set=maker.global_sets[instance]),
            slot=this_round.slot,
            round_number=this_round.number,
            base_file=this_round.base_file,
            norm=norm,
            turn=turn,
            jobs=maker.jobs,
            deltas={
                name: training.then(lambda trained: trained.delta.to_tensor())
                for name, training in foreseen.begin(this_round, instances).items()
            },
            voters=self.voters,
        )
        updates, shown = keep_on_gpu(
            maker.plan.model,
            CHOICE,
            lambda: ["collusion", trainings.maker.describe(this_round, instance), repr(limits)],
            colluders.choose_updates,
        )
        # A colluder that was thought absent joins late, and the others may have sent theirs.
        self._updates[key] = {**_share_equal(updates), **earlier_updates}
        if shown is not None:
            make_room(self.agreed_authors)
            self.agreed_authors[this_round.slot] = shown
        return self._updates[key][node]

    def _with_next_records(self, trainings: BegunTrainings, state: ChainState) -> BegunTrainings:
        """Return the trainings as if every hospital had loaded its records for the next round.

        An attack must not depend on which hospitals happen to have opened the slot already.
        """
        records, maker = self.voters.records, trainings.maker
        jobs, global_sets = dict(maker.jobs), dict(maker.global_sets)
        for instance, job in maker.jobs.items():
            node = NodeId(hospital_of(instance))
            if records is None:
                samples = job.withdrawal_order.restrict_to_consent(job.samples, state)
                jobs[instance] = replace(job, samples=samples)
            elif node in holdings_of(state).hospitals:
                share = records[node].share(state, consent=job.respects_consent)
                jobs[instance] = replace(job, samples=share.train)
                global_sets[instance] = records[node].global_set.at(state)
        if (jobs, global_sets) == (maker.jobs, maker.global_sets):
            return trainings
        # A hospital that is behind still trains on its earlier records.
        return trainings.with_maker(replace(maker, jobs=jobs, global_sets=global_sets))


def _share_equal(updates: Deltas) -> Mapping[NodeId, Delta]:
    """Wrap the colluders' tensors as `Delta` objects, with one object for a shared tensor."""
    by_identity = {id(tensor): Delta(tensor) for tensor in updates.values()}
    return {node: by_identity[id(tensor)] for node, tensor in updates.items()}
