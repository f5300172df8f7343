"""The lines that open the summary of a run in which liars forked the ledger, or tried to."""

from collections.abc import Iterator

from tclearn.formatting.parts import Facts, Part, bad, good
from tclearn.simulation.runs.reading.results import RunResult

from ..chain.fork import describe_quorums, list_names, read_fork
from ..run.failed_fork import describe_failed_fork, find_failed_fork, find_poisoners


def explain_fork(run: RunResult) -> Iterator[Part]:
    """Yield the two quorums of a fork, or what an attempt lacked; nothing for other runs."""
    if not run.facts.has_fork:
        if attempt := find_failed_fork(run):
            yield good("no fork"), f": {describe_failed_fork(attempt)}"
        return
    fork = read_fork(run.path)
    if fork is None:  # a side decided, but did not store its block
        yield bad("the ledger forked")
        return
    accounts = {} if run.facts.accounts is None else run.facts.accounts.hospitals
    liars = {name for name, account in accounts.items() if account.byzantine}
    quorums = describe_quorums(fork, liars, accounts.keys() - liars - find_poisoners(run))
    yield bad("the ledger forked"), f" at height {fork.height}: {quorums}"
    first, second = fork.quorums
    groups = {
        "one side": first - second,
        "both sides": first & second,
        "other side": second - first,
    }
    yield Facts([(f"  {place}", list_names(names)) for place, names in groups.items() if names])
