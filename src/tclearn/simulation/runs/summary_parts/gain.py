"""The part of a run's summary that says who gains by joining the coalition.

G is the shared validation set.
"""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Final, Literal, TypeAlias

from tclearn.formatting.humanize import abbreviate_names, percent, plural
from tclearn.formatting.parts import Table

from .dependence import DependsOn
from .part import Detail, Lines
from .performance import name_metric

BASELINE_NAMES: Final = {
    "local": "local training",
    "local_with_global": "local training with shared data",
    "pooled": "pooled training",
}
"""The words for each baseline, by its key in a run's test scores."""
_NAMES_MAX: Final = 8
_HEADINGS: Final = {
    "constant": "constant",
    "own": "local",
    "own_with_global": "with G",
    "coalition": "coalition",
}
_WHOLE_POINTS_MIN: Final = 1000
"""An R² can be far below zero, and such a number is printed without decimals."""

Answer: TypeAlias = Literal["gains", "loses", "cannot tell"]


@dataclass(frozen=True, slots=True)
class Lead:
    """How far the coalition's model is ahead of a rival on the same patients, in millionths."""

    gain: int | None
    """The coalition's score minus the rival's; None if these rows define no score."""
    interval: tuple[int, int] | None
    """The paired 95 % confidence interval of the gain; None if the patients are too few."""
    answer: Answer
    """The conclusion from the interval; never `gains` if most honest rounds were rejected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GainRow:
    """The coalition's model compared with local models on the same patients, in millionths."""

    site: str | None
    """The name of the site; None for all sites together, or for the whole test set."""
    row_count: Annotated[int | None, DependsOn.INPUTS]
    """The number of test rows; None with arrivals or withdrawals, which it would reveal."""
    scores: Mapping[str, int | None]
    """The scores by model: `own`, `own_with_global`, `coalition` and, at sites, `constant`."""
    gain: int | None
    """The lead over the better of `own` and `own_with_global`. It forms a `Lead` together with
    `interval` and `answer`."""
    interval: tuple[int, int] | None
    answer: Answer
    over_alone: Lead | None = None
    """The lead over `own`; None unless the hospitals are sites, and G is drawn from them."""

    @property
    def joining(self) -> Lead:
        """The coalition's lead over the model that the hospital could train if it stayed out."""
        return self.over_alone or Lead(self.gain, self.interval, self.answer)


@dataclass(frozen=True, slots=True, kw_only=True)
class Gain:
    """What the hospitals gain by joining the coalition."""

    metric: str
    total: GainRow
    """All sites together, which count by their rows; without sites, the result on all of T."""
    sites: tuple[GainRow, ...]
    """Each site on its own test patients; empty unless the hospitals are the data's sites."""
    hospital_count: int
    trained_counts: Mapping[str, int]
    """How many of the hospitals have trained the models `own` and `own_with_global`."""


def describe_gain(gain: Gain) -> str:
    """Say whether a hospital gains, and how much."""
    lead = gain.total.joining
    if lead.gain is None:
        return f"unknown: no site has enough test patients for the {gain.metric}"
    rival = name_rival(gain)
    interval = "too few patients" if lead.interval is None else f"95 % CI {_describe_ends(lead)}"
    amount = f"{_points(lead.gain)} points ({interval})"
    text = {
        "gains": f"{amount} over {rival}",
        "loses": f"the coalition loses against {rival}; {amount}",
        "cannot tell": f"no clear gain over {rival}; {amount}",
    }[lead.answer]
    if lead.answer == "cannot tell" and lead.interval is not None and lead.interval[0] > 0:
        text = f"the gain over {rival} is in doubt, because most rounds were rejected; {amount}"
    scored_count = sum(row.gain is not None for row in gain.sites)
    if scored_count < len(gain.sites):
        text += f", at the {scored_count} of {len(gain.sites)} sites with a score"
    return text + _explain_total(gain.total)


def _explain_total(total: GainRow) -> str:
    """Say how much of a gain over local training comes from G, or why there is no answer."""
    lead = total.over_alone
    if lead is None or lead.gain is None or lead.interval is None:
        return ""
    low, high = lead.interval
    if low <= 0 <= high:
        patients = (
            "the test patients" if total.row_count is None else f"{total.row_count:,} test rows"
        )
        margin = _points((high - low) // 2, sign="")
        return f"; with {patients}, the margin of error is {margin} points"
    from_g = (total.scores["own_with_global"] or 0) - (total.scores["own"] or 0)
    if lead.answer != "gains" or from_g <= 0:
        return ""
    amount = "as much" if from_g >= lead.gain else f"{_points(from_g, sign='')} of these points"
    return f"; a site would gain {amount} by adding the shared set G to its local training"


def _find_rival(gain: Gain) -> str:
    if gain.total.over_alone is not None:
        return "own"
    return max(("own_with_global", "own"), key=lambda key: gain.total.scores.get(key) or 0)


def name_rival(gain: Gain) -> str:
    """Name the local baseline, with or without G, against which the overall gain is measured."""
    return BASELINE_NAMES["local" if _find_rival(gain) == "own" else "local_with_global"]


def describe_rival(gain: Gain) -> str:
    """Describe, for a table's caption, the local model against which a site's gain is measured."""
    if gain.total.over_alone is not None:
        return "local training, in which a site uses all of its own rows"
    return "the better of a site's local models, with or without the shared set G"


def gain_rows(gain: Gain) -> Lines:
    """Yield the line on the mean gain, and one on the single sites, which a mean can hide."""
    # An R² or an AUROC within sites is not on the scale of that of the whole test set.
    is_within_sites = gain.sites and gain.total.joining.gain is not None
    yield "gain", ("on average within sites, " if is_within_sites else "") + describe_gain(gain)
    count = gain.trained_counts.get(_find_rival(gain), gain.hospital_count)
    if count < gain.hospital_count:
        yield Detail(
            "baseline",
            f"{name_rival(gain)} was tried at {count} of {gain.hospital_count} hospitals",
        )
    if gain.sites:
        yield "per site", _describe_sites(gain.sites)


def _describe_sites(sites: Sequence[GainRow]) -> str:
    clauses = []
    for answer, plural_verb in (("gains", "gain"), ("loses", "lose")):
        if names := [str(row.site) for row in sites if row.joining.answer == answer]:
            verb = answer if len(names) == 1 else plural_verb
            clauses.append(f"{abbreviate_names(names, _NAMES_MAX)} {verb}")
    if open_count := sum(row.joining.answer == "cannot tell" for row in sites):
        clauses.append(f"no clear gain at {plural(open_count, 'site')}")
    return "; ".join(clauses)


def tabulate_gain(gain: Gain, hidden_sites: Container[str | None] = ()) -> Table:
    """Tabulate scores and gains for all sites together and for each; it fits in 80 columns."""
    scored_count = sum(row.gain is not None for row in gain.sites)
    total_name = "all sites"
    if scored_count != gain.hospital_count:
        total_name = f"{scored_count} of {gain.hospital_count}"
    rows = [
        (
            total_name if row.site is None else row.site,
            "-" if row.row_count is None else str(row.row_count),
            *(_format_score(row.scores.get(model)) for model in _HEADINGS),
            _format_lead(row.joining),
        )
        for row in (gain.total, *gain.sites)
        if row.site not in hidden_sites
    ]
    # Earlier releases stored no negative R², so two poor models would seem to be equally good.
    is_clipped = gain.metric == "r2" and any(row.scores.get("coalition") == 0 for row in gain.sites)
    unit = "% (0 if negative)" if is_clipped else "%"
    weighting = "" if None in hidden_sites else "The first row weights the sites by their rows. "
    return Table(
        ("site", "rows", *_HEADINGS.values(), "gain (95 % CI)"),
        rows,
        key="gain",
        shortens_names=True,
        title=f"Who gains: {name_metric(gain.metric)} in {unit}, on each site's own test patients",
        about=f"The gain is the coalition's lead over {describe_rival(gain)}. "
        f"{weighting}'with G' also trains on the shared set, "
        "and 'constant' always gives the same answer.",
    )


def _format_score(score_ppm: int | None) -> str:
    if score_ppm is not None and score_ppm < 0:
        return _points(score_ppm, sign="")
    return percent(score_ppm).removesuffix(" %")


def _format_lead(lead: Lead) -> str:
    return "-" if lead.gain is None else f"{_points(lead.gain)} ({_describe_ends(lead)})"


def _describe_ends(lead: Lead) -> str:
    return "too few rows" if lead.interval is None else " to ".join(map(_points, lead.interval))


def _points(difference_ppm: int, sign: str = "+") -> str:
    points = difference_ppm / 10_000
    decimals = 1 if abs(points) < _WHOLE_POINTS_MIN else 0
    return f"{points:{sign}z.{decimals}f}"
