"""Says how many replications the undecided comparisons of a study need."""

from tclearn.formatting.humanize import join_names

from ..estimation.projection import name_replications
from ..results_schema import StudyFacts, UndecidedComparison
from ..wording.captions import name_point


def describe_undecided(results: StudyFacts) -> str:
    """Return one sentence on the undecided comparisons of the shown cells; empty without any."""
    shown = {cell.id for cell in results.cells}
    comparisons = [entry for entry in results.undecided if entry["cell"] in shown]
    if not comparisons:
        return ""
    is_ranking = comparisons[0]["against"] is None
    goal = "telling which method is best" if is_ranking else "telling the difference from 0"
    needs = join_names([_name_need(results, comparison) for comparison in comparisons])
    return f"If the results stay as measured, {goal} takes {needs}."


def _name_need(results: StudyFacts, comparison: UndecidedComparison) -> str:
    need = name_replications(comparison["replications"])
    (axes,) = (cell.axes for cell in results.cells if cell.id == comparison["cell"])
    names = (results.condition_axes or ()) if comparison["against"] is None else axes
    place = name_point({name: axes[name] for name in names}, results.unit, results.axis_names)
    return f"{need} ({place})" if place else need
