"""Places each message in the windows of the network's faults, and reports it to their log."""

from collections.abc import Sequence

from .plan import RunPlan


class MessageFaults:
    """Follows the latest slot that any host of a run has opened."""

    def __init__(self, plan: RunPlan, latest_slot: int = 0) -> None:
        """Take the plan of the run and, if it is resumed, the last slot before its barrier."""
        self._log = plan.log
        self._stops_all_messages = plan.timeline.semantics.outages_stop_all_messages
        self._latest_slot = latest_slot
        self._last_rounds = {wall.rounds.last for wall in plan.links.disturbances.firewalls}
        """The last round of each firewall; None for one without an end."""
        self.has_lifted_firewall = False
        """Whether a firewall has ended with the last slot, which no later message can show."""

    def opened(self, slot: int) -> None:
        """Note that a host has opened a slot."""
        self._latest_slot = max(self._latest_slot, slot)

    def finished(self, next_slot: int) -> None:
        """Note that a host of a trial has decided all slots; a full run would open the end's."""
        if next_slot - 1 in self._last_rounds and self._stops_all_messages:
            self.opened(next_slot)
            self.has_lifted_firewall = True

    def register(
        self, sender: str, receivers: Sequence[str], slot: int | None, time_us: int
    ) -> int | None:
        """Report a message, and return the slot by which firewalls and delays apply to it.

        A message of no slot, as in state sync, belongs to the latest slot of the coalition. With
        its sender's slot, a hospital that was cut off could never catch up.
        """
        if slot is None and self._stops_all_messages:
            slot = max(self._latest_slot, 1)
        self._log.sent(sender, receivers, slot, time_us)
        return slot


def watch_messages(plan: RunPlan, latest_slot: int = 0) -> MessageFaults | None:
    """Return the `MessageFaults` of a run; None if no fault depends on them, which is faster."""
    disturbances = plan.links.disturbances
    is_needed = plan.log.watches_messages or disturbances.firewalls or disturbances.delays
    return MessageFaults(plan, latest_slot) if is_needed else None
