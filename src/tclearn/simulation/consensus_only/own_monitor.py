"""Checks a custom protocol's properties after each honest step of a consensus-only run.

The protocol's file declares invariants (`@always`) and states that should be reachable
(`@sometimes`). A *mark* records that an invariant has failed or such a state was reached; see
`engine.own_properties`.
"""

from collections.abc import Callable
from dataclasses import dataclass

from tclearn.consensus.messages import Agreement, AgreementInput, Output

from ..engine.clock import Clock
from ..engine.own_properties import NO_MARKS, UNCERTIFIED, OwnProperties
from ..engine.protocol_plugin import ProtocolPlugin
from .checker import Checker
from .properties import Property


class OwnMonitor:
    """Collects the properties that fail or are reached (marks), and reports failures."""

    def __init__(self, properties: OwnProperties, checker: Checker, clock: Clock) -> None:
        self.marks = NO_MARKS
        self._properties = properties
        self._checker = checker
        self._clock = clock
        self._plugins: dict[str, ProtocolPlugin] = {}
        """By instance, the user's protocol as it runs now; a restart replaces it."""

    def watch(self, instance: str, agreement: Agreement) -> Agreement:
        """Wrap a custom protocol to check its properties after each step; leave others alone."""
        if not isinstance(agreement, ProtocolPlugin):
            return agreement
        plugin = self._plugins[instance] = agreement

        def step(event: AgreementInput) -> tuple[Output, ...]:
            outputs = plugin.step(event)
            if self._checker.follows(instance, plugin.slot):
                self._check(plugin)
            return outputs

        return _Watched(step)

    def _check(self, stepped: ProtocolPlugin) -> None:
        if stepped.uncertified:
            self.marks |= {UNCERTIFIED}
        if not self._properties.declared:
            return
        hospitals = [
            plugin.protocol
            for instance, plugin in self._plugins.items()
            if plugin.slot == stepped.slot and self._checker.follows(instance, plugin.slot)
        ]
        self.marks = self._properties.observe(hospitals, self.marks)
        if (failure := self._properties.failure(self.marks)) is not None:
            self._checker.violate(Property.CONSISTENCY, failure, self._clock.now_us)


@dataclass(frozen=True, slots=True)
class _Watched:
    step: Callable[[AgreementInput], tuple[Output, ...]]
