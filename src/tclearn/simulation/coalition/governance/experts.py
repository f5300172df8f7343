"""Produces the opinions of one hospital's medical experts: their ratings of a model.

The scenario either fixes a rating, or names an *answer file* with a rating for each block height.
Otherwise the rating is the model's score on the experts' own patients, or on the hospital's local
validation set L.
"""

from collections.abc import Iterator

from tclearn.config.schema.notices import Opinion
from tclearn.crypto.digest import Digest, sha256
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.validation.validate import estimate
from tclearn.ledger.format.notice import OpinionNotice
from tclearn.ledger.state import ChainState

from ..state.incarnation import Incarnation


class Experts:
    """Rates models from an answer file, the experts' patients, or the local validation set."""

    def __init__(self, incarnation: Incarnation) -> None:
        self._incarnation = incarnation
        self._opinions: dict[int, OpinionNotice] = {}
        """This hospital's opinions by the round of their request; each is resent until decided."""
        self._decided: set[tuple[Digest, int]] = set()
        """The model and rating of each of this hospital's opinions on the ledger, accepted or
        not."""

    def settle(self, notice: OpinionNotice) -> None:
        """Note a decided opinion of this hospital."""
        self._decided.add((notice.model, notice.rating))

    def opinion(self, asked: Opinion, state: ChainState) -> OpinionNotice | None:
        """The opinion to put to the vote now, if there is one."""
        node = self._incarnation.node
        text = sha256(asked.reason.encode())
        if asked.answers is not None:
            answer = next(self._open_answers(asked.answers, state), None)
            return None if answer is None else OpinionNotice(node, *answer, text)
        # All experts rate the model that was current when they were asked, unless it is withdrawn.
        previous = self._opinions.get(asked.from_round)
        if previous is None or all(
            accepted.model.tensors != previous.model for accepted in state.models
        ):
            rating = self._rate() if asked.rating_ppm is None else asked.rating_ppm
            self._opinions[asked.from_round] = OpinionNotice(
                node, state.model.tensors, rating, text
            )
        return self._opinions[asked.from_round]

    def _open_answers(self, file: str, state: ChainState) -> Iterator[tuple[Digest, int]]:
        ratings = self._incarnation.private.answers[file]
        rated = (accepted for accepted in state.models if accepted.height in ratings)
        answers = ((accepted.model.tensors, ratings[accepted.height]) for accepted in rated)
        return (answer for answer in answers if answer not in self._decided)

    def _rate(self) -> int:
        """Score the current model on the experts' patients, or on L if those yield no score."""
        incarnation = self._incarnation
        plan = self._incarnation.data.plan
        cases = self._incarnation.data.expert_set
        if cases is not None and len(cases):
            weights = from_bytes(plan.model, incarnation.replica.model)
            score = estimate(plan.model, weights, cases, plan.thresholds.score, epsilon_ppm=0)
            if score is not None:
                return score.ppm
        return incarnation.validator.local_score(incarnation.replica.model)
