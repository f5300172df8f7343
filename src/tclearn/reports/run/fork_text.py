"""The lines that open the summary of a run whose ledger forked."""

from collections.abc import Iterator

from tclearn.config.faults import Poison
from tclearn.formatting.parts import Text, bad
from tclearn.simulation.runs.reading.results import RunResult

from ..chain.fork import describe_quorums, list_names, read_fork


def explain_fork(run: RunResult) -> Iterator[Text]:
    """Yield the height of a fork, and its two quorums."""
    fork = read_fork(run.path)
    if fork is None:  # the replicas no longer show it
        yield bad("forked")
        return
    accounts = run.facts.accounts.hospitals if run.facts.accounts else {}
    liars = {name for name, account in accounts.items() if account.byzantine}
    # A poisoner may follow the protocol, but is not called honest.
    poisoners = {fault.hospital for fault in run.scenario.faults if isinstance(fault, Poison)}
    quorums = describe_quorums(fork, liars, accounts.keys() - liars - poisoners)
    yield bad("forked"), f" at block {fork.height}: {quorums}"
    yield f"first quorum: {list_names(fork.quorums[0])}"
    yield f"second quorum: {list_names(fork.quorums[1])}"
