"""Plays the variants of what the liar sends in each world of `tests/cases/arbitrary/worlds.yaml`.

An unaltered run lists a world's *sites*: the kinds of message that the liar sends, and the kinds of
slot, into which it moves messages of other slots and worlds. At a site, a *trial* shows variants to
one honest hospital until that does not refuse one. The others get this variant too, and the run is
judged when it has ended. Every variant is so part of a judged run, and a refused one costs none.
"""

import random
import re
from collections import deque
from dataclasses import dataclass, field, replace
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory

from ruamel.yaml import YAML

from tclearn.consensus.statements import REASON_SOUND, Proposal, Verdict
from tclearn.simulation.coalition.wire.messages import StatementMessage

from .harm import count_lost_rounds, follow, list_harms, list_trust
from .liar import LIAR, Liar, World, found
from .variants import UNSENDABLE, collect_values, describe_kind, list_changes, move

WORLDS = YAML(typ="safe").load(Path(__file__).parents[2] / "cases/arbitrary/worlds.yaml")
_DELIVERIES = ("instead", "instead", "then-silent", "before", "to-one", "relayed")
"""How the others get a variant. `to-one` sends them the original, and `before` sends both."""
_WITNESS = "hospital-3"
"""A hospital that is honest in every world."""


@dataclass(frozen=True)
class Site:
    """A point of a run, with the variants that the liar may send there."""

    world: str
    name: str
    number: int
    """The number of the liar's message, or of the slot."""
    is_slot: bool
    variants: dict
    """By name, a function of the liar's message and of its chain."""


@dataclass(frozen=True)
class Recording:
    """The unaltered run of a world."""

    world: World
    log: list
    """Each message that the liar sent or got, with its sender and the liar's chain."""
    timely: set
    """The log positions of the liar's messages whose slot some receiver had not yet decided."""
    steps: list


class _Recorder(Liar):
    def __init__(self, world):
        super().__init__(world)
        self.log, self.timely = [], set()

    def overhear(self, sender, receivers, message):
        if sender == LIAR and _find_judge(self, receivers, message) is not None:
            self.timely.add(len(self.log))
        if sender == LIAR or LIAR in receivers:
            self.log.append((sender, message, self.state_of()))


def _find_judge(liar, receivers, message):
    """The receiver that will check a message first; None if all have decided its slot."""
    running = [peer for peer in receivers if not liar.hosts[peer].processor.down]
    heights = {peer: liar.state_of(peer).height for peer in running}
    undecided = [peer for peer in running if message.slot is None or heights[peer] < message.slot]
    return max(undecided, key=heights.get, default=None)


@cache
def record(name):
    """Run a world unaltered."""
    keys = {key: value for key, value in WORLDS[name].items() if key != "sites"}
    recorder = _Recorder(found(**keys))
    scenario = recorder.world.scenario
    with TemporaryDirectory() as folder:
        run = recorder.play(Path(folder))
        harms = list(list_harms(scenario, run, lost_max=scenario.rounds))
        assert not harms, (name, harms)
        return Recording(recorder.world, recorder.log, recorder.timely, list(follow(run, _WITNESS)))


def _list_own(recording):
    """The positions of the liar's messages in the log."""
    return [at for at, (sender, *_) in enumerate(recording.log) if sender == LIAR]


def list_kinds(name):
    """The kinds of message that a world's key `sites` selects, each with the number of one."""
    recording = record(name)
    # Of each kind it takes the first message that is in time, since most of the run follows it.
    numbers = {}
    for number, at in enumerate(_list_own(recording)):
        kind = describe_kind(recording.log[at][1])
        if at in recording.timely and re.search(WORLDS[name]["sites"], kind):
            numbers.setdefault(kind, number)
    return numbers


def list_sites(name):
    """Yield the sites of a world that its key `sites` selects."""
    recording = record(name)
    for kind, number in list_kinds(name).items():
        at = _list_own(recording)[number]
        seen = collect_values(message for _, message, _ in _list_known(name, at))
        changes = list_changes(recording.log[at][1], seen)
        variants = {str(change): change.apply for change in changes}
        yield Site(name, kind, number, False, variants)

    slots = {
        f"slot/{block.core.type}{'/own' * (before.leader == LIAR)}": block.core.slot
        for before, block, _ in recording.steps
    }
    for kind in filter(re.compile(WORLDS[name]["sites"]).search, slots):
        earlier = sum(state.height + 1 < slots[kind] for *_, state in recording.log)
        variants = {
            f"{number}-{sender}-{describe_kind(message)}": partial(_move, message, then)
            for number, (sender, message, then) in enumerate(_list_known(name, earlier))
            if _is_movable(sender, message, then, recording)
        }
        yield Site(name, kind, slots[kind], True, variants)


def _list_known(name, count):
    """The newest message of each kind from other worlds, and among the first `count` of one."""
    newest = {}
    for other in WORLDS:
        if other != name:
            newest |= _index_newest(other)
    return [*newest.values(), *_index_newest(name, count).values()]


@cache
def _index_newest(name, count=None):
    """By kind, the newest among the first `count` entries in the log of a world."""
    newest = {}
    for sender, message, state in record(name).log[:count]:
        genesis = state.genesis
        form = genesis.norm is None, genesis.masks, genesis.model.size_bytes
        newest[describe_kind(message), sender == LIAR, form] = sender, message, state
    return newest


def _is_movable(sender, message, then, recording):
    """Whether to replay a message in other slots; votes and slotless messages are not."""
    is_vote = isinstance(message, StatementMessage) and message.draft is None
    is_local = then.chain_id == recording.steps[0][0].chain_id
    if is_vote or (message.slot is None and not hasattr(message, "turn")):
        return False
    return sender == LIAR or is_local


def _move(message, then, _, now):
    return move(message, then, now)


class _Trial(Liar):
    """Takes variants from a queue until one is not refused."""

    def __init__(self, world, site, queue, rng):
        super().__init__(world)
        self.name = "(all refused)"
        """The variant that is played, with its delivery."""
        self.is_played = False
        self.shown_count = 0
        self._site, self._queue, self._rng = site, queue, rng
        self._sent_count = 0
        self._waiting = None

    def replace(self, receivers, message):
        self._sent_count += 1
        if self._site.is_slot or self._sent_count != self._site.number + 1:
            return False
        # A hospital checks a message only when its slot is open.
        judge = _find_judge(self, receivers, message)
        self._waiting = judge, receivers, message, self.state_of()
        if self.state_of(judge).height + 1 >= (message.slot or 0):
            self.opened(judge, message.slot)
        return True

    def opened(self, instance, slot):
        if self._site.is_slot and slot == self._site.number:
            state = self.state_of(instance)
            if instance == (_WITNESS if state.leader == LIAR else state.leader):
                self._site = replace(self._site, number=None)
                self.clock.call(0, self._attack, instance, self.peers, None, state)
        elif self._waiting is not None and instance == self._waiting[0]:
            self.clock.call(0, self._attack, *self._waiting)
            self._waiting = None

    def _attack(self, judge, receivers, original, state):
        variant = self._find_unrefused(judge, original, state)
        delivery = self._rng.choice(_DELIVERIES) if variant is not None else "none"
        self.name += f" {delivery}"
        others = [peer for peer in receivers if peer != judge]
        if delivery == "relayed" and isinstance(variant, StatementMessage) and original:
            self.send(others, replace(original, supporting=(variant.signed,)))
        elif delivery not in ("none", "to-one"):
            self.send(others, variant)
            self._back([judge, *others], variant)
        if original is not None and delivery in ("none", "before", "to-one"):
            self.send(others if delivery == "to-one" else receivers, original)
        self.is_silent = delivery == "then-silent"

    def _find_unrefused(self, judge, original, state):
        hospital = self.hosts[judge].payload
        height = hospital.replica.state.height
        # A refused answer may have moved the chain, which later variants would not fit.
        while self._queue and hospital.replica.state.height == height:
            name = self._queue.popleft()
            try:
                variant = self._site.variants[name](original, state)
            except UNSENDABLE:
                continue
            is_ignored = variant.slot is not None and hospital.find_handler(variant) is None
            if is_ignored or variant == original:
                continue
            self.name = name
            variant, is_refused = self.show(judge, variant, signs="signature:" not in name)
            self.shown_count += 1
            if not is_refused:
                self.is_played = True
                return variant
        self.name = "(all refused)"
        return None

    def _back(self, receivers, message):
        """A leader votes for its altered proposal."""
        statement = message.signed.statement if isinstance(message, StatementMessage) else None
        if isinstance(statement, Proposal):
            verdict = Verdict(statement.slot, statement.candidate, True, REASON_SOUND, ())
            signed = replace(message.signed, statement=verdict)
            self.send(receivers, StatementMessage(signed, None, message.size_bytes))


@dataclass
class Tally:
    """What the trials of some sites have shown."""

    shown_count: int = 0
    played_count: int = 0
    """The variants that were not refused."""
    harms: dict = field(default_factory=dict)
    """The harms of each trial that had any, by the trial's name."""


def play_site(site, tally, *, run_count=None, only="", seed=0):
    """Play all variants of a site, or those of `run_count` runs; `only` selects them by name."""
    recording = record(site.world)
    scenario = recording.world.scenario
    lost_max = count_lost_rounds(scenario, recording.steps)
    trust = list_trust(scenario, recording.steps)
    rng = random.Random(f"{seed} {site.world} {site.name}")
    names = [name for name in site.variants if re.search(only, name)]
    queue = deque(rng.sample(names, len(names)))
    for _ in range(run_count or len(names)):
        if not queue:
            break
        left_count = len(queue)
        trial = _Trial(recording.world, site, queue, rng)
        with TemporaryDirectory() as folder:
            try:
                harms = list(list_harms(scenario, trial.play(Path(folder)), lost_max, trust))
            except Exception as error:  # one failure must not hide the others
                harms = [f"raises {error!r}"]
        assert len(queue) < left_count, f"the run did not reach {site.world} {site.name}: {harms}"
        tally.shown_count += trial.shown_count
        tally.played_count += trial.is_played
        if harms:
            tally.harms[f"{site.world} {site.name} {trial.name}"] = harms
