"""Generate the page "What works with what" from the table of features; see reference.py."""

from tclearn.config.constraints.feature_checks import opponents_of, providers_of
from tclearn.config.constraints.features import FEATURES
from tclearn.config.needs import NEEDS, Need

INTRODUCTION = """\
# What works with what

Any two settings work together unless this table says otherwise. If a scenario combines settings \
that conflict, tclearn rejects it and gives the reason. `make docs` generates this page from the \
rules that the program checks, in `config/constraints/features.py`.

| these settings | need | and do not work with | because |
|---|---|---|---|"""

CLOSING = """
[Attacks](methods.md#attacks) have requirements too.

Three further requirements depend on the contents of your files, so tclearn can check them only \
during the run:

- A model must produce the outputs that its task needs.
- Peer review of images needs `images: sums` if the scenario also uses `withdraw`.
- A custom training loop cannot keep a `round.state` together with `training.pipeline`.

`make campaign` tests every allowed pair of settings, except for GPUs and stolen keys, in a set of \
short scenarios (`tests/pairs/`). Each scenario includes a crash, runs with and without an \
attacker, and is audited at level L5. A combination of three settings is tested only if one of \
those scenarios happens to contain it.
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
