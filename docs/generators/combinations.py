"""Generate the page "What works with what" from the table of features; see reference.py."""

from tclearn.config.constraints.feature_checks import opponents_of, providers_of
from tclearn.config.constraints.features import FEATURES
from tclearn.config.needs import NEEDS, Need

INTRODUCTION = """\
# What works with what

Any two settings work together, unless this table says otherwise. A scenario that breaks one of its
rows is refused with the reason. `make docs` generates this page from the table that
the program itself checks, `config/constraints/features.py`.

| these settings | need | and do not work with | because |
|---|---|---|---|"""

CLOSING = """
[Attacks](methods.md#attacks) have needs too. Four refusals depend on files, and so come only during
the run. A model must give the outputs of its task, and reviews of images with `withdraw` need
`images: sums`. Your own adversary cannot be resumed, and your own loop cannot keep a `round.state`
with `training.pipeline`.

`make campaign` runs a set of short scenarios in which every allowed pair of settings occurs, apart
from a GPU and stolen keys (`tests/pairs/`). Each has a crash, runs with and without an attacker,
and is audited at level L5. Three settings together are tested only where that set happens to hold
them.
"""


def page() -> str:
    """Return the page as Markdown."""
    rows = []
    for need, wording in NEEDS.items():
        users = [name for name, feature in FEATURES.items() if need in feature.needs]
        if users:  # otherwise only faults have this need
            rows.append(f"| {_labels(users)} | {_describe(need)} | {wording.reason} |")
    return "\n".join([INTRODUCTION, *rows, CLOSING])


def _describe(need: Need) -> str:
    """The cells of a need and of what rules it out."""
    phrase, providers = NEEDS[need].phrase, providers_of(need)
    if len(providers) > 1:
        phrase += f", as with any of {_labels(providers)}"
    return f"{phrase} | {_labels(opponents_of(need))}"


def _labels(names: list[str]) -> str:
    return "; ".join(FEATURES[name].label for name in names)
