"""Statements in words, short enough for a line of a trace."""

from collections.abc import Callable, Iterable, Mapping
from string import ascii_uppercase

from tclearn.consensus.statements import (
    COUNTER_MAX,
    REASON_DEADLINE,
    Ballot,
    Confirm,
    Externalized,
    Growing,
    Message,
    NewView,
    Nominate,
    Prepare,
    PrePrepare,
    Proposal,
    Statement,
    Verdict,
    ViewChange,
    ViewCommit,
    ViewPrepare,
    Vote,
    kind_of,
)
from tclearn.crypto.digest import Digest

Namer = Callable[[Digest], str]
"""Maps a consensus value's digest to the letter (A, B, ...) that names it."""


class ValueLetters:
    """Names values A, B, C and so on: the given ones first, then others as they appear."""

    def __init__(self, values: Iterable[Digest] = ()) -> None:
        self.letters = dict(zip(values, ascii_uppercase, strict=False))

    def __call__(self, value: Digest) -> str:
        """The letter of a value; its first digits once the alphabet is used up."""
        if value not in self.letters and len(self.letters) < len(ascii_uppercase):
            self.letters[value] = ascii_uppercase[len(self.letters)]
        return self.letters.get(value) or value.hex()[:8]


def label_statement(statement: Statement, name: Namer) -> tuple[str, str]:
    """The kind of a statement in a word or two, and the letter of its main value, if any."""
    value: Digest | None
    match statement:
        case Proposal():
            return "propose", ""
        case Verdict(reason=reason) if reason == REASON_DEADLINE:
            return "no candidate", ""
        case Verdict(accept=accept):
            return "accept" if accept else "reject", ""
        case Nominate(votes=votes, accepted=accepted):
            value = next(iter((*accepted, *votes)), None)
        case Prepare(ballot=ballot) | Confirm(ballot=ballot) | Externalized(commit=ballot):
            value = ballot.value
        case ViewChange():
            return "view change", ""
        case _:
            value = statement.value
    kind = _KIND_WORDS.get(type(statement)) or kind_of(statement)
    return kind, "" if value is None else name(value)


def detail_statement(statement: Statement, name: Namer) -> str:
    """What a statement says beyond its kind and main value, without a protocol's notation."""
    match statement:
        case Verdict(accept=accept, reason=reason):
            return "" if accept else reason
        case Proposal(candidate=candidate):
            return f"candidate {candidate.hex()[:8]}"
        case Nominate(votes=votes, accepted=accepted):
            lists = (
                ("votes for", [vote for vote in votes if vote not in accepted]),
                ("accepts", accepted),
            )
            return ", ".join(f"{verb} {_format_values(each, name)}" for verb, each in lists if each)
        case Prepare(ballot=ballot, commit_counter=commit):
            stage = "accepted" if statement.prepared == ballot else "voted for"
            return f"ballot {ballot.counter} {'may commit' if commit else stage}"
        case Confirm(commit_counter=commit):
            return f"commit {commit} accepted"
        case Externalized(commit=ballot):
            return f"commit {ballot.counter} confirmed"
        case NewView(view=view):
            return f"view {view}"
        case _:
            words = describe_statement(statement, name)
            label = " ".join(label_statement(statement, name)).rstrip()
            return words.removeprefix(label).strip()


_KIND_WORDS: Mapping[type[Statement], str] = {
    ViewPrepare: "prepare",
    ViewCommit: "commit",
    NewView: "new view",
}


def describe_forwarded(signed: Iterable[tuple[str, Statement]], name: Namer) -> tuple[str, ...]:
    """Describe the statements forwarded with a message, each once and with all its signers."""
    signers: dict[str, dict[str, None]] = {}
    for node, statement in signed:
        signers.setdefault(describe_statement(statement, name), {})[node] = None
    return tuple(f"'{words}' signed by {', '.join(nodes)}" for words, nodes in signers.items())


def describe_statement(statement: Statement, name: Namer) -> str:
    """A statement in words."""
    match statement:
        case Vote(value=value):
            return f"vote {name(value)}"
        case PrePrepare(view=view, value=value):
            return f"pre-prepare {name(value)} in view {view}"
        case ViewPrepare(view=view, value=value):
            return f"prepare {name(value)} in view {view}"
        case ViewCommit(view=view, value=value):
            return f"commit {name(value)} in view {view}"
        case ViewChange():
            return _format_view_change(statement, name)
        case NewView(view=view, value=value, changes=changes):
            return f"new view {view} with {name(value)}, justified by {', '.join(changes)}"
        case Nominate(votes=votes, accepted=accepted):
            return (
                f"nominate {_format_values(votes, name)}, accepted {_format_values(accepted, name)}"
            )
        case Prepare():
            return _format_prepare(statement, name)
        case Confirm(ballot=ballot):
            counters = f"p {statement.prepared_counter}, c {statement.commit_counter}"
            return f"confirm {format_ballot(ballot, name)}, {counters}, h {statement.high_counter}"
        case Externalized(commit=commit, high_counter=high):
            return f"externalize {format_ballot(commit, name)}, h {high}"
        case Message() | Growing():
            letter = "nothing" if statement.value is None else name(statement.value)
            what = f"{statement.phase} {letter} in round {statement.round}"
            return ", ".join([what, *(_format_atom(atom, name) for atom in statement.more)])
        case Proposal(candidate=candidate):
            return f"propose {candidate.hex()[:8]}"
        case Verdict(candidate=candidate, accept=accept):
            return f"{'accept' if accept else 'reject'} {candidate.hex()[:8]}"


def _format_atom(atom: int | str | bytes, name: Namer) -> str:
    return name(Digest(atom)) if isinstance(atom, bytes) else str(atom)


def _format_view_change(statement: ViewChange, name: Namer) -> str:
    request = f"view change to {statement.view}"
    if statement.prepared_view is None or statement.prepared_value is None:
        return f"{request}, nothing prepared"
    return f"{request}, prepared {name(statement.prepared_value)} in view {statement.prepared_view}"


def _format_prepare(statement: Prepare, name: Namer) -> str:
    words = [f"prepare {format_ballot(statement.ballot, name)}"]
    if statement.prepared is not None:
        words.append(f"p {format_ballot(statement.prepared, name)}")
    if statement.prepared_prime is not None:
        words.append(f"p' {format_ballot(statement.prepared_prime, name)}")
    if statement.commit_counter:
        words.append(f"c {statement.commit_counter}")
    if statement.high_counter:
        words.append(f"h {statement.high_counter}")
    return ", ".join(words)


def format_ballot(ballot: Ballot, name: Namer) -> str:
    """A ballot of SCP as its counter and the letter of its value."""
    counter = "infinity" if ballot.counter == COUNTER_MAX else str(ballot.counter)
    return f"({counter}, {name(ballot.value)})"


def _format_values(values: Iterable[Digest], name: Namer) -> str:
    return " ".join(map(name, values)) or "nothing"
