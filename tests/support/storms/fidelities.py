"""Plays a storm with whole hospitals, or as a light one without a ledger."""

from dataclasses import replace
from functools import partial

from tclearn.consensus.leaders import may_lead
from tclearn.consensus.quorums.sets import two_thirds_of
from tclearn.crypto.keys import signature
from tclearn.ledger.format import statement as stored_statement
from tclearn.simulation.coalition.hospital.checkpoints import CosigningExchange
from tclearn.simulation.coalition.run import _FollowedNode, simulate
from tclearn.simulation.coalition.state.evidence_pool import EvidencePool
from tclearn.simulation.coalition.wire.messages import StatementMessage
from tclearn.simulation.consensus_only import run as trials
from tclearn.simulation.consensus_only.trial import Trial, TrialTimeouts
from tclearn.simulation.engine import nodes
from tclearn.simulation.engine.directory import MemoryRun
from tests.support.trials import faults

from .storm import SECOND, VIEW_MAX_US, OverError, Storm
from .weather import found


class WholeStorm(Storm):
    """A storm in a full run, whose disks are in memory."""

    _event_count = 0

    def run(self, swap):
        world = found(self.weather)
        swap(nodes, "Me", partial(nodes.Me, wait_max_us=VIEW_MAX_US))
        # Nobody forges or malforms anything here, so these steps would only cost time.
        if not self.has("evidence"):
            swap(signature, "_verifier", lambda *_: lambda *_: True)
            swap(stored_statement, "check_reads_back", lambda *_: None)
            swap(CosigningExchange, "publish", lambda _: ())
            swap(EvidencePool, "convict", lambda *_: None)
        simulate(*world, MemoryRun(), lambda _: None, self._stop_if_over, self, interceptor=self)

    @property
    def _monitor(self):
        return self.hosts[self.correct[0]].payload._shared.observer

    def _begin(self):
        super()._begin()
        # The monitor knows when the faults of a scenario end, so it must know that of these too.
        self._monitor.stall._settled_us = self.calm_us
        self._monitor.recorder.vetoes._settled_us = self.calm_us
        self._monitor.stall.interrupt()

    def _list_harms(self):
        yield from super()._list_harms()
        yield from (f"violated-{name}" for name in self._monitor.checker._violations)
        if self._monitor.recorder.vetoes.is_blocked:
            yield "stopped-by-monitor"
        states = (self.hosts[name].payload.replica.state for name in self.correct)
        leaders = (may_lead(state.members.nodes, state.excluded) for state in states)
        if any(map(set(self.correct).isdisjoint, leaders)):
            yield "no-correct-leader"

    def chains(self):
        states = {name: self.hosts[name].payload.replica.state for name in self.correct}
        # A run does not wait for an applicant whose request has not arrived by the end.
        members = max(states.values(), key=lambda state: state.height).members.nodes
        awaited = (state for name, state in states.items() if name in members)
        return [(state.height, state.head, state.ended) for state in awaited]

    def sign(self, liar, statement, draft):
        signer = self.hosts[liar].payload._incarnation.signer
        return StatementMessage(signer.sign_lie(statement), draft, 200)

    def _stop_if_over(self):
        self._event_count += 1
        if self._event_count % 8:
            return
        is_halted = self.clock.now_us > max(self.calm_us or 0, self.progress_us) + self.patience_us
        height_max = self.weather.height_max
        if is_halted or all(ended or height > height_max for height, _, ended in self.chains()):
            raise OverError


class LightStorm(Storm):
    """A storm in the last slot of a trial. It ignores the features that need a scenario."""

    def __init__(self, weather):
        super().__init__(replace(weather, features=weather.features - {"scheduled"}))

    def run(self, swap):
        start_hosts = trials._start_hosts

        def start(shared, clock, *rest):
            self.clock = clock
            network, hosts = start_hosts(shared, clock, *rest)
            self.start({host.instance: host for host, _ in hosts}, clock)
            for _, payload in hosts:
                payload._shared.may_flood = True
            return network, hosts

        swap(trials, "_start_hosts", start)
        swap(trials, "RunContext", partial(trials.RunContext, intercept=self.intercept))
        marks = ({"kind": "bias", "hospital": liar, "verdict": "accept"} for liar in self.liars)
        trial = Trial(
            self._quorum_sets(),
            self.weather.protocol_name,
            faults=faults(*marks),
            seed=self.weather.seed,
            slots=self.first_slot,
            time_limit_us=self.length_us + self.patience_us,
            waits=TrialTimeouts(*(count * SECOND for count in (3, 3, 1, 4, 1)), 1000, VIEW_MAX_US),
            mode="judged",
        )
        trials.run_events(
            trial, self.traced, wrap=lambda name, node: _FollowedNode(node, name, self.clock, self)
        )

    def chains(self):
        decisions = (self.hosts[name].payload.decisions for name in self.correct)
        chains = (tuple(decision.value for decision in chain) for chain in decisions)
        return [(len(chain), chain, len(chain) == self.first_slot) for chain in chains]

    def sign(self, liar, statement, draft):
        return self.hosts[liar].payload.lie(statement, (), again=False)

    def _quorum_sets(self):
        weather = self.weather
        if weather.coalition not in ("nested", "unequal"):
            return dict.fromkeys(weather.hospitals, two_thirds_of(weather.hospitals))
        _, coalition = found(replace(weather, protocol="scp", first_liar=1, features=frozenset()))
        return coalition.quorum_sets
