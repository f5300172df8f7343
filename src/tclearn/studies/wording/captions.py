"""Names a study's measures, statistics and cells in words that are understood alone.

Tables, figures and findings all take their names from here, so that they agree and still make sense
when copied into a paper. A *point* maps axes to values, and `of` is the name of a measure. T is the
test set, and G the shared validation set.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, TypeAlias

from tclearn.formatting.humanize import join_names, plural
from tclearn.simulation.runs.summary_parts.held_out import BASELINE_NAMES, GUIDED_BASELINE_NAMES
from tclearn.simulation.runs.summary_parts.performance import name_metric

from ..definition.axes import FAULTY_AXIS, format_label, shorten_axis
from ..measures import BESIDE, FAILURES, Quantity, find_measure
from ..results_schema import CellResult, Origin, QuestionAsked, StudyFacts, ThresholdResult
from .notation import format_level

Point: TypeAlias = Mapping[str, object]
"""The values of some axes."""

NAMED_MAX: Final = 4
"""The most methods, or values of one axis, that a sentence names."""
_COUNTED: Final = {FAULTY_AXIS: "faulty {}", "hospitals": "hospital", "rounds": "round"}
"""For axes whose values are counts, the noun that they count; `{}` is `hospital` or `group`."""
_STATUSES: Final[Mapping[str | None, str]] = {
    "held": "holds",
    "violated": "is violated",
    "undecided": "is undecided",
}
"""The verb phrase for each status of a property."""
FAILURE_MEANINGS: Final[Mapping[str | None, str]] = {
    "agreement": "In a fork, two non-Byzantine hospitals decide differently.",
    "termination": "In a halt, a correct hospital cannot decide a block. It is not a halt if "
    "the others finish and merely leave that hospital without a quorum.",
    "judgement": "A wrong decision goes against the verdicts of all correct hospitals.",
}
"""The definition of each property's failure."""
_SIMULATED: Final = {
    "protocol": "only the consensus protocol",
    "learning": "only training",
    "full": "everything",
}
"""A description of the simulated parts, by fidelity."""
_COVERED: Final[Mapping[Origin, str]] = {
    "split": "The intervals were widened to allow for other samples of patients.",
    "given": "The intervals allow for other test patients, but not for other training data.",
    "generated": "Each seed has newly generated patients.",
}
"""The caption that says which uncertainty a score's intervals cover, by the origin of its patient
set."""


def capitalise(words: str) -> str:
    """Capitalise the first letter, and keep other capitals such as G and AUROC."""
    return words[:1].upper() + words[1:]


def name_fidelity(results: StudyFacts) -> str:
    """Describe which parts a study simulated."""
    words = _SIMULATED.get(results.fidelity, results.fidelity)
    return f"{words}, without {join_names(results.left_out)}" if results.left_out else words


def name_measure(results: StudyFacts, of: str | None) -> str:
    """The heading of a measure, with the study's metric in place of the word "score"."""
    measure = find_measure(of)
    heading = rename_baselines(results, measure.heading)
    metrics = {cell.metric for cell in results.cells}
    if measure.measured_on == "T" and len(metrics) == 1 and (metric := metrics.pop()):
        return heading.replace("score", name_metric(metric), 1)
    return heading


def has_guide(results: StudyFacts) -> bool:
    """Whether any cell uses a reference update, so that baselines also train on the root set."""
    return any(cell.guided for cell in results.cells)


def rename_baselines(results: StudyFacts, text: str) -> str:
    """Give the baselines in a text the names that they have in this study."""
    if has_guide(results):
        for key, name in BASELINE_NAMES.items():
            text = text.replace(name, GUIDED_BASELINE_NAMES[key])
    return text


def name_baselines(results: StudyFacts) -> dict[str, str]:
    """Map the measure of each baseline shown next to the question's measure to its display name."""
    beside = BESIDE.get(results.question.of or "", {})
    return {of: rename_baselines(results, name) for of, name in beside.items()}


def name_failure(of: str | None) -> str | None:
    """The word for the failure of a property, such as "fork"; None if it has none."""
    return next((word for word in ("fork", "halt") if FAILURES[word] == of), None)


def name_harm(of: str, cells: Sequence[CellResult]) -> str:
    """A noun for the failure of a property in some cells, such as "fork" or "wrong rejection"."""
    measure = find_measure(of)
    if measure.kind != "status":
        return f"drop in the {measure.heading}"
    if of != "judgement":
        return name_failure(of) or f"violation of {measure.heading}"
    if any(cell.measures.get(of, {}).get("undecided") for cell in cells):
        return "wrong decision or halt"
    # If the honest hospitals always give the same verdict, only the opposite outcome is wrong.
    verdicts = [cell.verdicts for cell in cells if cell.verdicts and cell.verdicts["asked"]]
    rates = {rate for assumed in verdicts for rate in (assumed["good"], assumed["poisoned"])} - {
        None
    }
    if rates == {0}:
        return "wrong acceptance"
    return "wrong rejection" if rates == {1} else "wrong decision"


def name_threshold(results: StudyFacts, threshold: ThresholdResult) -> str:
    """A noun for the failure that a threshold is about."""
    cells = [cell for cell in results.cells if cell.setting == threshold.axes]
    return name_harm(threshold.of, cells)


def name_status(of: str | None, status: str | None) -> str:
    """Return a phrase such as "that fork" to follow "runs"; None stands for differing values."""
    if status == "violated" and of is None:
        return "that fail"
    if of == "judgement" and status in ("held", "violated"):
        return "that decide correctly" if status == "held" else "with a wrong decision"
    if status == "violated" and (failure := name_failure(of)):
        return f"that {failure}"
    invariant = find_measure(of).heading if of else "the invariant"
    return f"in which {invariant} {_STATUSES.get(status, 'has the asked status')}"


def define_measure(results: StudyFacts) -> str:
    """Return the sentences that explain the question's measure beyond its name."""
    question = results.question
    detail = rename_baselines(results, find_measure(question.of).detail)
    return FAILURE_MEANINGS.get(question.of, detail) if question.status == "violated" else detail


def name_statistic(results: StudyFacts) -> str:
    """Name the cells' statistic, such as "median latency"; in general terms if they differ."""
    question = results.question
    name = name_measure(results, question.of)
    is_status = find_measure(question.of).kind == "status" or (
        question.of is None and question.asks_for_rate
    )
    if is_status:
        name = f"share of runs {name_status(question.of, question.status)}"
    elif question.of is None:
        measures = list(dict.fromkeys(cell.estimate.of for cell in results.cells))
        both = " or ".join(name_measure(results, of) for of in measures)
        name = both if len(measures) == 2 else "value of each metric"

    if question.kind == "difference":
        return name_difference(results, name)
    if question.kind != "quantile":
        return name if is_status else f"mean {name}"
    if question.quantile is None:
        return f"asked quantile of {name}"
    if question.quantile == 0.5:
        return f"median {name}"
    return f"{format_level(question.quantile)} quantile of {name}"


def name_difference(results: StudyFacts, name: str) -> str:
    """Name the difference of a measure between a cell and the one that is subtracted."""
    against = results.question.against
    reference = name_point(against, results.unit, results.axis_names) if against else "a reference"
    return f"change in {name} (against {reference})"


def split_by_statistic(results: StudyFacts) -> list[StudyFacts]:
    """Divide the cells by what they estimate, so that the estimates of each part are comparable."""
    groups: dict[str, list[CellResult]] = {}
    for cell in results.cells:
        groups.setdefault(_identify_statistic(results, cell), []).append(cell)
    return [results.restrict(cells) for cells in groups.values()]


def _identify_statistic(results: StudyFacts, cell: CellResult) -> str:
    question = results.question_of(cell)
    measure = find_measure(cell.estimate.of)
    status = question.status if measure.kind == "status" else None
    quantile = question.quantile if question.kind == "quantile" else None
    against = question.against if question.kind == "difference" else None
    metric = cell.metric if measure.follows_metric and measure.measured_on == "T" else None
    return repr([cell.estimate.of, status, quantile, against, metric])


def name_statistics(results: StudyFacts) -> dict[str, str]:
    """Map each cell's id to a label for its statistic; empty if all estimate the same one."""
    parts = split_by_statistic(results)
    names = list(map(_name_briefly, parts))
    if len(set(names)) < len(parts):
        names = list(map(name_statistic, parts))
    named = zip(parts, names, strict=True)
    return {cell.id: name for part, name in named for cell in part.cells} if parts[1:] else {}


def _name_briefly(results: StudyFacts) -> str:
    """Name a measure briefly, adding the status if the rate is not that at which it holds."""
    question = results.question
    name = name_measure(results, question.of)
    if find_measure(question.of).kind != "status" or question.status == "held":
        return name
    return f"{name} {question.status}"


def name_confidence(results: StudyFacts) -> str:
    """The confidence level of a study's intervals: `95 %`, or `90 % or 99 %` if cells differ."""
    levels = {asked.confidence for asked in results.questions if asked.confidence is not None}
    return " or ".join(map(format_level, sorted(levels)))


def find_quantity(question: QuestionAsked, of: str | None) -> Quantity:
    """The unit and range of a cell's estimate: those of its measure, or of a difference."""
    quantity = find_measure(of).quantity
    return quantity.difference if question.kind == "difference" else quantity


def head_axes(results: StudyFacts, axes: Iterable[str]) -> list[str]:
    """Return the column headings for some axes of a study."""
    return [_head_axis(results, axis) for axis in axes]


def _head_axis(results: StudyFacts, axis: str) -> str:
    values = [cell.axes.get(axis) for cell in results.cells]
    if values and all(_is_quorum_share(axis, value) for value in values):
        return "quorum above"
    return shorten_axis(axis, results.axis_names)


def name_point(point: Point, unit: str = "hospital", among: Collection[str] = ()) -> str:
    """Name the values of some axes in a sentence: `attack 'within', 4 hospitals`."""
    return ", ".join(
        _name_value(axis, value, unit, among or point) for axis, value in point.items()
    )


def name_ties(tied: Sequence[Point], points: Sequence[Point], unit: str = "hospital") -> str:
    """Describe a subset `tied` of the grid's `points`, such as `0 to 2 faulty hospitals`.

    The text is empty if the subset is the whole grid, and only counts the points if no short
    description fits.
    """

    def select(where: Mapping[str, Sequence[object]]) -> list[Point]:
        return [point for point in points if all(point[axis] in where[axis] for axis in where)]

    where = {axis: list(dict.fromkeys(tied_point[axis] for tied_point in tied)) for axis in tied[0]}
    where = {
        axis: values for axis, values in where.items() if len(select({axis: values})) < len(points)
    }
    if FAULTY_AXIS in where and where.get("faulty.count") == where[FAULTY_AXIS]:
        del where["faulty.count"]  # both axes say the same
    names = [_name_values(axis, values, unit, tied[0]) for axis, values in where.items()]
    if len(tied) == 1 or (all(names) and len(select(where)) == len(tied)):
        return ", ".join(names)
    return f"{len(tied)} of the {len(points)} settings"


def name_cases(cases: Sequence[tuple[Point, str]], unit: str, link: str = "for") -> list[str]:
    """Name each distinct text once, with the grid points that have it: `silence for 4 hospitals`.

    Empty texts are left out.
    """
    # Families differ in their numbers of faulty hospitals, which are named only if they decide.
    by_family = {(repr({**point, FAULTY_AXIS: None}), text): point for point, text in cases}
    if len(by_family) == len({family for family, _ in by_family}):
        cases = [({**point, FAULTY_AXIS: None}, text) for (_, text), point in by_family.items()]

    by_text: dict[str, list[Point]] = {}
    for point, text in cases:
        by_text.setdefault(text, []).append(point)
    by_text.pop("", None)
    points = [point for point, _ in cases]
    places = {text: name_ties(tied, points, unit) for text, tied in by_text.items()}
    return [f"{text} {link} {place}" if place else text for text, place in places.items()]


def _name_values(axis: str, values: Sequence[object], unit: str, among: Collection[str]) -> str:
    """Name several values of one axis; empty if they are too many for a sentence."""
    if len(values) == 1:
        return _name_value(axis, values[0], unit, among)
    counts = sorted(value for value in values if isinstance(value, int))
    is_counted = axis in _COUNTED and len(counts) == len(values)
    if is_counted and counts[-1] - counts[0] == len(counts) - 1:
        return f"{counts[0]} to {counts[-1]} {_COUNTED[axis].format(unit)}s"
    if len(values) > NAMED_MAX:
        return ""
    listed = _quote(tuple(values))
    return (
        f"{listed} {_COUNTED[axis].format(unit)}s"
        if is_counted
        else f"{shorten_axis(axis, among)} {listed}"
    )


def _name_value(axis: str, value: object, unit: str, among: Collection[str]) -> str:
    if axis in _COUNTED and isinstance(value, int):
        return plural(value, _COUNTED[axis].format(unit))
    if _is_quorum_share(axis, value):
        return f"quorum above {value}"
    return f"{shorten_axis(axis, among)} {_quote(value)}"


def name_method(point: Point, among: Collection[str]) -> str:
    """Name a method by its labels, and by their axes only where a label says nothing alone."""
    return " with ".join(
        _quote(value)
        if _is_name(format_label(value))
        else _name_value(axis, value, "hospital", among)
        for axis, value in point.items()
    )


def name_label(axis: str, label: str, among: Collection[str] = ()) -> str:
    """Name one value of an axis for a column or a legend: `median`, `no attack`, `loss 0.5`."""
    if axis == "hospitals" and label.isdigit():
        return plural(int(label), "hospital")
    if axis == FAULTY_AXIS:
        return f"{label} faulty"
    if _is_quorum_share(axis, label):
        return f"quorum above {label}"
    if label == "none":
        return f"no {shorten_axis(axis, among)}"
    return label if _is_name(label) else f"{shorten_axis(axis, among)} {label}"


def _is_quorum_share(axis: str, value: object) -> bool:
    """Whether a value is a rule such as `2/3`, which every quorum must exceed."""
    return axis == "protocol.rule" and str(value)[:1].isdigit()


def _is_name(label: str) -> bool:
    """Whether a label is understood without its axis, as `none` and `0.5` are not."""
    return label[:1].isalpha() and label not in ("true", "false", "none")


def _quote(value: object) -> str:
    if isinstance(value, tuple):
        return " or ".join(map(_quote, value))
    is_word = isinstance(value, str) and not value[:1].isdigit()
    return f"'{value}'" if is_word else format_label(value)


def describe_means(results: StudyFacts, of: str) -> str:
    """Say how many seeds the means of a measure have, and what their intervals cover."""
    measured = {cell.replications - cell.count_missing(of) for cell in results.cells}
    counts = sorted(measured - {0}) or [0]
    seeds = plural(counts[-1], "seed")
    if len(counts) > 1:
        seeds = f"{counts[0]} to {seeds}"
    if all(cell.read_mean(of)["low"] is None for cell in results.cells):
        return f"Means of {seeds}, without intervals."
    means = f"Means of {seeds}, with {name_confidence(results)} confidence intervals."
    return f"{means} {describe_coverage(results, of)}".rstrip()


def describe_coverage(results: StudyFacts, of: str | None) -> str:
    """Say for which patients the intervals of a mean hold; empty if it scores no patients."""
    measure = find_measure(of)
    name = measure.measured_on or ""
    origins = {cell.sets[name]["origin"] for cell in results.cells if name in cell.sets}
    if "given" in origins and not measure.has_jackknife:
        return f"The intervals hold only for the given patients of {name}."
    return _COVERED[origins.pop()] if len(origins) == 1 else ""
