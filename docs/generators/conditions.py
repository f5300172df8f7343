"""Generate the page on settings without effect from the table of conditions; see reference.py."""

from collections.abc import Iterable
from itertools import chain

from tclearn.config.notes.conditions import CONDITIONS, IN_STUDIES, LEFT_OUT, Condition

PAGE = """\
# Settings without effect

Some keys act only beside others. If you choose one that cannot act, `run`, `study` and `threshold`
say so before they start, and give the remedy. The note is repeated with the result, and under
`notes` in its JSON file and in Python. It changes no exit status.

A key is chosen if you write it or set it, even to its default. A stored `scenario.yaml` spells out
every default, so there only the other values count. `make docs` generates this page from the table
that the program checks, `config/notes/conditions.py`.

{of_runs}

A key that only waits for an occasion gets no note, such as `network.retransmit` without a lost
message. Neither does `combination.declared_faulty` beside a rule that needs no such number.

## In a study

A study names a key that acts in no cell, or in no cell of the axis value that sets it. It also
leaves out the following keys. If a fidelity leaves out a key of the `base`, only the line
`simulated` names it.

{of_studies}

At the fidelity `learning`, the network and the timeouts matter only if time may run out.
After its runs, a study names each axis whose values gave identical results, whatever the cause.
"""


def page() -> str:
    """Return the page as Markdown."""
    of_studies = chain(IN_STUDIES, *LEFT_OUT.values())
    return PAGE.format(of_runs=_tabulate(CONDITIONS), of_studies=_tabulate(of_studies))


def _tabulate(conditions: Iterable[Condition]) -> str:
    rows = ["| key | has no effect, or is unchecked |", "|---|---|"]
    for condition in conditions:
        keys = ", ".join(f"`{key}`" for key in condition.keys.split())
        rows.append(f"| {keys} | {condition.cause} |")
    return "\n".join(rows)
