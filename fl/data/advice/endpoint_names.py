"""Guesses from its name whether a column holds an event or its time, and of which endpoint.

An endpoint is what a survival study waits for, such as death or a relapse.
"""

import re
from typing import Final, Literal

from ...readers.text import split_words

DEATH: Final = "death"
_ENDPOINTS: Final = {
    **dict.fromkeys(("death", "dead", "died", "deceased", "mortality", "os", "overall"), DEATH),
    **dict.fromkeys(("vital", "alive", "living", "survived", "survivor"), DEATH),
    **dict.fromkeys(("relapse", "relapsed", "recurrence", "recurred", "recur"), "relapse"),
    **dict.fromkeys(("rfs", "dfs", "dfi", "efs"), "relapse"),
    **dict.fromkeys(("progression", "progressed", "pfs", "pfi"), "progression"),
    **dict.fromkeys(("dss", "css"), "death of the disease"),
}
_INITIALS: Final = {"d": DEATH, "r": "relapse", "p": "progression"}
"""The endpoint that an initial stands for, as in `dtime` and `pstat`."""

_AMBIGUOUS_WORDS: Final = frozenset({"overall", "vital", "living"})
"""Endpoint words that also occur in the names of ordinary features, such as `vital_capacity`."""
_CENSORED: Final = frozenset({"censored", "censorship", "cnsr"})
_ALIVE: Final = frozenset({"alive", "living", "survived", "survivor"})
_CENSOR: Final = frozenset({"cens", "censor", "censoring"})
"""Ambiguous names: in such a column, 1 means an event in some tables and censoring in others."""
_NEGATIONS: Final = frozenset({"no", "not", "without", "free", "diseasefree"})
_NEGATED_WORD: Final = re.compile(r"[\W\d]*no[nt][\W_]*([a-z]+)([\W_]+events?)?", re.IGNORECASE)
"""Matches a negated word, as in `Non-recurrence` and `nonsurvivor`, but not `non-cancer death`."""
_SURVIVAL: Final = frozenset({"survival", "surv"})
_FOLLOW_UP: Final = frozenset({"fu", "fup", "follow", "followup", "lenfol", "contact"})
_TIMES: Final = frozenset(
    {"time", "t", "tte", "aval", "duration", "days", "weeks", "months", "years", "yrs"}
)
_EVENTS: Final = frozenset({"event", "e", "status", "stat", "observed", "uncensored"})
_EVENT_WORDS: Final = _EVENTS | _CENSORED | _CENSOR | _SURVIVAL | _ENDPOINTS.keys()
_FILLERS: Final = frozenset(
    {"to", "up", "in", "is", "or", "not", "at", "n", "last", "free", "flag", "indicator", "until"}
)
_OWNER_WORDS: Final = frozenset({"patient", "s", "demographic", "diagnoses", "ups"})
"""Words that only say whose value it is, as in `Patient's Vital Status`, or name its table, as in
the Genomic Data Commons' `demographic.vital_status`."""
_SPELLED_OUT: Final = {
    "delta": "event",
    "fstat": "follow-up status",
    "d.time": "time to death",
    "rel": "relapse",
    "edrel": "time to relapse",
    "ttr": "time to relapse",
    "ttp": "time to progression",
}
"""Whole names that textbooks of survival analysis and their data sets use."""
_BASELINE_WORDS: Final = frozenset(
    {"prior", "previous", "history", "hx", "family", "baseline", "risk", "score", "predicted"}
)
"""Words that make an event something that is known at the start: `prior_relapse`."""
_JOINED: Final = re.compile(r"(.+?)(time|days|status|stat)")
"""Two words without a separator: `rfstime`, `fustat`."""
_NUMBERED_LETTER: Final = re.compile(r"(?<![a-z])[a-z]\d", re.IGNORECASE)
"""Matches names such as `T2` and `E2`, which are measurements, although `T` and `E` are not."""


def _split(name: str) -> tuple[set[str], set[str]]:
    """Return the words of a name, and apart from them abbreviations such as `tx` in `txtime`."""
    words: set[str] = set()
    abbreviations: set[str] = set()
    name = _SPELLED_OUT.get(name.lower(), name)
    for word in split_words(_NUMBERED_LETTER.sub(" numbered ", name)):
        joined = _JOINED.fullmatch(word)
        start, end = joined.groups() if joined else ("", "")
        if start in _EVENT_WORDS | _FOLLOW_UP:
            words |= {start, end}
        # Longer abbreviations are those of features: `protime`, `erstat`.
        elif (end == "time" and len(start) <= 2) or (end == "stat" and start in _INITIALS):
            words.add(end)
            abbreviations.add(start)
        else:
            words.add(word)
    return words, abbreviations


def _is_about_survival(words: set[str]) -> bool:
    """Whether all words are those of times and events; `disease` counts in `disease_free`."""
    if "status" in words and words & {"t", "n"}:  # stages of a tumour
        return False
    others = words - _EVENT_WORDS - _TIMES - _FOLLOW_UP - _FILLERS - _OWNER_WORDS
    return not others or (others == {"disease"} and not words.isdisjoint({"free", *_SURVIVAL}))


def names_event(name: str) -> bool:
    """Whether a column is named like the end of a follow-up: `event`, `OS_STATUS`, `censored`."""
    words, _ = _split(name)
    is_event = not words.isdisjoint(_EVENT_WORDS - {"overall"}) and words.isdisjoint(_TIMES)
    return is_event and _is_about_survival(words)


def names_follow_up(name: str) -> bool:
    """Whether a column is named like the time until an event: `time`, `days_to_death`."""
    words, _ = _split(name)
    is_time = not words.isdisjoint(_TIMES | _FOLLOW_UP - {"contact"})
    return is_time and _is_about_survival(words) and not names_event(name)


def mentions_follow_up(name: str) -> bool:
    """Whether a name has a word for the follow-up itself: `lenfol`, `fustat`, but not `time`."""
    words, _ = _split(name)
    return not words.isdisjoint(_FOLLOW_UP)


def names_time(name: str) -> bool:
    """Whether a name has a word for time or for its unit: `followup_days`, but not `followup`."""
    words, _ = _split(name)
    return not words.isdisjoint(_TIMES)


def names_interval(name: str) -> bool:
    """Whether a column is named like an end of an interval of follow-up, as R's `tstop` is."""
    return name.lower() in ("start", "stop", "tstart", "tstop", "exit")


def names_date(name: str) -> bool:
    """Whether a column is named like a date: `date_of_death`, `entry.dt`."""
    return not split_words(name).isdisjoint({"date", "dt"})


def names_survival(name: str) -> bool:
    """Whether a name speaks of survival or an endpoint: `futime`, `cause_of_death`, not `time`."""
    words, _ = _split(name)
    specific_words = (_EVENT_WORDS | _FOLLOW_UP) - _EVENTS - _AMBIGUOUS_WORDS - {"contact"}
    has_specific_word = not words.isdisjoint(specific_words) or words >= {"vital", "status"}
    return has_specific_word and words.isdisjoint(_BASELINE_WORDS)


def endpoints_of(name: str) -> set[str]:
    """Return the endpoints that a name mentions; `time` and `status` mention none."""
    words, abbreviations = _split(name)
    named = {_ENDPOINTS[word] for word in words if word in _ENDPOINTS}
    return named | {_INITIALS.get(abbreviation, abbreviation) for abbreviation in abbreviations}


def meaning_of_one(name: str) -> Literal["event", "censored", "unclear"]:
    """Return what 1 or `yes` means in an event column of this name."""
    words, _ = _split(name)
    if not words.isdisjoint(_CENSORED | _ALIVE):
        also_event = words & {"not", "or", "event", "dead", "death"}
        return "unclear" if also_event else "censored"
    is_survival = not words.isdisjoint(_SURVIVAL) and words.isdisjoint(_EVENTS)
    return "unclear" if is_survival or words & {"free", *_CENSOR} else "event"


def describes_event(text: str) -> bool | None:
    """Whether the words of a cell describe an event or censoring; None if they say neither."""
    negated = _NEGATED_WORD.fullmatch(text)
    if negated and negated[1].lower() in {"event", "censored", *_ENDPOINTS}:
        return not describes_event(negated[1])
    words = split_words(text)
    is_event = not words.isdisjoint({"event", *_ENDPOINTS} - _ALIVE - _AMBIGUOUS_WORDS)
    if not words.isdisjoint(_CENSORED | _CENSOR | _ALIVE | {"lost"}):
        return None if is_event else False
    if not words.isdisjoint(_NEGATIONS):
        if is_event and _negates_something_else(text):
            return None
        return False if len(words) > 1 or "diseasefree" in words else None
    return True if is_event else None


def _negates_something_else(text: str) -> bool:
    """Whether a text names an event, and then denies another thing: `Dead without disease`."""
    start, *rest = (split_words(word) for word in re.split(r"[\W_]+", text.strip()))
    others = set().union(*rest) - _EVENT_WORDS - (_NEGATIONS - {"diseasefree"})
    return not start.isdisjoint(_ENDPOINTS) and bool(others)
