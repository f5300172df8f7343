"""A request to go back to the last model that withdrawn patients had no part in.

The other hospitals cannot check that anybody has withdrawn. They take the request on trust; the
chain only requires a model from just before one of the author's blocks.
"""

from tclearn.config.notices import Unlearn
from tclearn.ledger.data_commitments import UNLEARNING
from tclearn.ledger.format.notice import RollBackNotice

from ..state.incarnation import Incarnation


def unlearning_request(asked: Unlearn, mine: Incarnation) -> RollBackNotice | None:
    """The hospital's request; None if its withdrawn patients have no part in the model."""
    data = mine.shared.coalition.data
    if data is None or mine.node not in mine.replica.state.members.nodes:
        return None
    model = data.before_withdrawn(mine.node, mine.replica.state, asked.from_round)
    if model is None:
        return None
    return RollBackNotice(mine.node, model.height, model.model.tensors, UNLEARNING)
