"""Names the hospitals whose signed values differ from those that an audit has computed.

At levels L4 and L5, an audit repeats the validations and trainings, and compares its results with
the scores that the hospitals signed.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import join_names, percent, plural
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.finding import ScoreDifference
from tclearn.ledger.format.verdict_scores import GLOBAL_MIN, LOCAL_MIN, format_score

from .copies import Detail

_VALUES: Final[Mapping[str, str]] = {
    "global": "{} on the shared set G",
    "local": "{} on its local set L",
    GLOBAL_MIN: "a threshold of {} on G",
    LOCAL_MIN: "a threshold of {} on L",
}


def describe_recomputed(report: AuditReport) -> Iterator[str]:
    """Name each hospital whose signed values the audit cannot reproduce, with an example."""
    certain = [score for score in report.differing_scores if score.is_finding]
    named = {score.signer for score in certain}
    if certain:
        yield "These hospitals signed scores that differ from the audit's:"
        yield from _describe_scores(certain)

    # A finding without an offset is about a private file, which anybody may have changed.
    signers = {finding.signer for finding in report.findings if finding.offset is not None}
    if others := [node for node in signers - named if node and node not in report.convicted]:
        names = join_names(sorted(others, key=natural_sort_key))
        yield f"This audit cannot reproduce what {names} signed; see the findings."

    if doubtful := [score for score in report.differing_scores if score.signer not in named]:
        yield "These signed scores differ, but the audit's own computation may be at fault:"
        yield from _describe_scores(doubtful)


def _describe_scores(scores: Sequence[ScoreDifference]) -> Iterator[Detail]:
    """Yield a sentence for each signer, with its largest difference."""
    by_signer: dict[str, list[ScoreDifference]] = {}
    for score in scores:
        by_signer.setdefault(score.signer, []).append(score)
    for signer in sorted(by_signer, key=natural_sort_key):
        signer_scores = by_signer[signer]
        largest = max(signer_scores, key=lambda score: abs(score.signed_ppm - score.computed_ppm))
        values = largest.signed_ppm, largest.computed_ppm
        signed, computed = map(percent, values)
        if signed == computed:
            signed, computed = map(format_score, values)
        sentence = (
            f"{signer} signed {_VALUES[largest.name].format(signed)} in block {largest.height}, "
            f"but the audit computes {computed}."
        )
        if other_heights := {score.height for score in signer_scores} - {largest.height}:
            sentence += f" Its scores also differ in {plural(len(other_heights), 'other block')}."
        yield Detail(sentence)
