"""Guesses what a column means from its name and its values."""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ...readers.answers import NO, YES
from ...readers.missing_values import as_number
from ...readers.text import fold_text, split_words

_HEALTHY: Final = NO | {
    *("healthy", "well", "normal", "benign", "control", "absent", "absence", "none"),
    *("alive", "living", "survived", "survivor"),
}
_ADVERSE: Final = frozenset({"dead", "died", "death", "deceased", "expired", "malignant"})
_INITIALS: Final = frozenset({("d", "a"), ("m", "b"), ("p", "n"), ("t", "f"), ("+", "-")})
"""Dead and alive, malignant and benign, positive and negative, true and false."""

_SURE_OUTCOMES: Final = ("outcome", "label", "target")
_LIKELY_OUTCOMES: Final = (
    *_SURE_OUTCOMES,
    *("diagnosis", "event", "died", "death", "dead", "mortality", "deceased", "survived"),
    *("malignant", "readmitted", "relapse"),
)
_POSSIBLE_OUTCOMES: Final = (
    *("class", "disease", "status", "ill", "sick", "positive", "response", "group", "result", "y"),
)
"""Words that also name features: `heart_disease`, `smoking_status`, `age_group`."""

_FOLDS: Final = re.compile(r"train(ing)?|test(ing)?|val(id(ation)?)?|dev|hold[ -]?out")
_FOLD_WORDS: Final = frozenset({"fold", "kfold", "split", "train", "training", "holdout"})
_FOLD_QUALIFIERS: Final = frozenset({"is", "in", "cv", "k", "id", "set", "data", "test", "or"})
_CLINICAL_FOLD_WORDS: Final = frozenset({"train", "training", "in", "split"})
"""Words that suggest a train/test column, but alone may be clinical: a trainee, an exercise or a
split graft."""
_CONTACT_WORDS: Final = frozenset(
    {"phone", "telephone", "tel", "telefon", "telefono", "telefoon", "mobile", "fax", "email"}
    | {"ssn", "mrn", "nhs", "passport", "iban"}
)
_SERIAL_NUMBER: Final = re.compile(r"\+?\d{7,}(\.0)?")
_DISTINCT_VALUES_MAX: Final = 10
"""The most distinct values of a column that may be a flag or a score."""


def rank_outcomes(names: Sequence[str]) -> list[str]:
    """Order columns, given as in the file, by how likely each is the outcome."""
    words = (*_LIKELY_OUTCOMES, *_POSSIBLE_OUTCOMES)

    def rank(name: str) -> int:
        parts = split_words(name)
        if fold_text(name) in _SURE_OUTCOMES:
            return 0
        if fold_text(name) in words and fold_text(name) != "group":
            return 1
        if not parts.isdisjoint(_LIKELY_OUTCOMES):
            return 2
        if name == names[-1]:
            return 3
        return 5 if parts.isdisjoint(words) else 4

    return sorted(names, key=lambda name: (rank(name), -names.index(name)))


def names_outcome(name: str) -> bool:
    """Whether the name of a column leaves no doubt that it is the outcome."""
    return fold_text(name) in _SURE_OUTCOMES


def suggests_outcome(name: str) -> bool:
    """Whether a column has a word in its name that outcomes often have."""
    return not split_words(name).isdisjoint(_LIKELY_OUTCOMES) or fold_text(name) in ("class", "y")


def find_test_values(texts: Collection[str]) -> tuple[str, ...]:
    """Return the values of a fold column that mean the test set, if it has others too."""
    values = tuple(text for text in texts if fold_text(text) in ("test", "testing"))
    return values if len(values) < len(texts) else ()


def likely_positive(classes: Sequence[str]) -> str | None:
    """Return the positive one of two classes, if their names show it, as `ckd` and `notckd` do."""
    if len(classes) != 2:
        return None
    if all(as_number(name) is not None for name in classes):
        return max(classes, key=float)
    for one, other in (classes, classes[::-1]):
        negation = rf"(no|not|non|without)[ -]?{re.escape(fold_text(one))}"
        if fold_text(other) in _HEALTHY or re.fullmatch(negation, fold_text(other)):
            return one
        if fold_text(one) in _ADVERSE or (fold_text(one), fold_text(other)) in _INITIALS:
            return one
    return None


def propose_positive_class(counts: Mapping[str, int], flagged: str | None = None) -> str | None:
    """Return the class that a generated scenario declares positive, given each class's row count.

    The names decide if they can, then the class that is `flagged` by the code 1, and otherwise it
    is the rarer class. It is None unless there are two classes, and for pairs that need no
    declaration, such as `no` and `yes`.
    """
    if len(counts) != 2:
        return None
    first, second = sorted(counts)
    if fold_text(first) in NO and fold_text(second) in YES:
        return None
    rarer = min((second, first), key=counts.__getitem__)
    return likely_positive((first, second)) or flagged or rarer


def may_be_fold(name: str, texts: Collection[str]) -> bool:
    """Whether a column with these distinct values may assign rows to training and test sets."""
    words = split_words(name)
    if words & _FOLD_WORDS and words <= _FOLD_WORDS | _FOLD_QUALIFIERS:
        return len(texts) <= _DISTINCT_VALUES_MAX
    return len(texts) > 1 and all(_FOLDS.fullmatch(fold_text(text)) for text in texts)


def _is_fold(name: str, texts: Collection[str]) -> bool:
    """Whether its name or its values leave little doubt that a column is a fold."""
    names_sets = sum(bool(_FOLDS.match(fold_text(text))) for text in texts) > 1
    has_clear_name = not split_words(name) <= _CLINICAL_FOLD_WORDS
    return may_be_fold(name, texts) and (names_sets or has_clear_name)


def non_feature_reason(name: str, texts: Collection[str], row_count: int) -> str:
    """Explain why a column is not a measurement of a patient; empty if it may be one.

    Args:
        name: The column.
        texts: Its distinct values in some rows.
        row_count: How many of these rows have a value.
    """
    words = split_words(name)
    if _is_fold(name, texts):
        return "it seems to assign rows to training and test sets"
    if fold_text(name) in ("rownames", "row.names", "row names"):
        return "R names the rows with it"
    if len(texts) <= _DISTINCT_VALUES_MAX or any(
        re.fullmatch(r"\d+[.,]\d*[1-9]", text) for text in texts
    ):
        return ""
    if words & _CONTACT_WORDS:
        return "its name suggests that it identifies a person"
    lengths = {len(text) for text in texts}
    serial = len(lengths) <= 2 and all(map(_SERIAL_NUMBER.fullmatch, texts))
    if serial and 2 * len(texts) > row_count:
        return "it looks like an id or a phone number"
    return ""
