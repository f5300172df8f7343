"""Lets a lagging host of a trial vote on decisions that it has fetched from its peers.

Under SCP with heterogeneous quorum sets, a peer's certificate may not satisfy this host, so it
cannot simply copy the decision. `engine.late_votes` describes the steps; this module applies them
to the certificates of a consensus-only run.
"""

from collections.abc import Callable

from ..engine.late_votes import LateVoting
from ..engine.payload import Effects, NestedMessage, Supporting
from .wire import Certificate, StatementEnvelope


class LateDecisions(LateVoting[Certificate]):
    """Has a lagging host vote on, and then adopt, the decisions that it fetched from peers."""

    def __init__(
        self,
        wrap: Callable[[Certificate], StatementEnvelope | None],
        complete: Callable[[Certificate], Certificate | None],
        take_over: Callable[[Certificate], None],
    ) -> None:
        """The arguments are functions of the host's payload.

        Args:
            wrap: Puts the votes of other nodes into a message, if there are any.
            complete: Makes a certificate of the undecided slot satisfy the host, if it can.
            take_over: Adopts a decision.
        """
        super().__init__()
        self._wrap = wrap
        self._complete = complete
        self._take_over = take_over
        self._heard: dict[str, Certificate] = {}
        """The last certificate of each peer whose votes the node has received."""

    def _hear(self, peer: str, decision: Certificate) -> Effects:
        self._heard[peer] = decision
        message = self._wrap(decision)
        return () if message is None else (NestedMessage(message, peer),)

    def _find_certificate(self) -> Supporting | None:
        certificate = self._certify()
        return None if certificate is None else certificate.statements

    def adopt(self) -> Effects | None:
        """Record a fetched decision of the open slot; None if none can be certified."""
        certificate = self._certify()
        if certificate is None:
            return None
        self._take_over(certificate)
        return ()

    def _certify(self) -> Certificate | None:
        return next(filter(None, map(self._complete, self._heard.values())), None)
