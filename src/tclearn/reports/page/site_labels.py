"""Puts the name of a site where a page has the id of its hospital: `北京 (site-4)` for `site-4`.

Ledgers know only ids, and nobody signs the sites' names. So the id stays next to the name, unless
it is that name in plain letters. Commands and paths keep their ids. Names and labels that are
written from right to left are isolated from the sentences around them.
"""

import re
from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from html import escape, unescape
from typing import Any, Final

from tclearn.config.names.site_names import hospital_name
from tclearn.formatting.humanize import printable
from tclearn.formatting.markup import Markup

from ..charts.chart import QuorumChart

_ID: Final = r"(?<![\w/=-])(?:{})(?![\w-]|/(?!twin)|\.(?!twin\b)\w)"
"""The pattern of a hospital's id (`{}`) that is not part of a longer name, a path or a setting."""
_MARKUP: Final = re.compile(
    r"(?P<kept><(?P<name>code|pre|text|h1|blockquote)\b.*?</(?P=name)>)"
    r'|(?P<start><[^<>]*? title=")(?P<hint>[^"]*)(?P<end>[^<>]*>)|<[^<>]*>|(?P<text>[^<>]+)',
    re.DOTALL,
)
"""A piece of markup: an element to keep, a tag with or without a tooltip, or text. The text of
drawings is kept, because it is laid out already."""
_KEPT_FIELDS: Final = frozenset({"key", "command", "label", "role", "look"})
"""The fields of figures that keep ids: anchors, commands, styles, and the titles of boxes."""
_WORD_LENGTH_MAX: Final = 3
"""The longest id of a name with accents that is taken for a word, such as `are` for Åre."""
_WITHOUT_MARKS: Final = re.compile(r"[^\u200c-\u200f]+")
"""Text without the invisible joiners and direction marks that Persian, for example, needs."""
_LETTERS: Final = r"\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc"
_RIGHT_TO_LEFT: Final = re.compile(
    rf"[{_LETTERS}](?:[{_LETTERS}\u200c-\u200f\d _-]*(?:[{_LETTERS}]|\d(?=&#x27;)))?"
)
"""Words in a script such as Arabic or Hebrew, with a number that ends a quoted label."""


def isolate_directions(markup: Markup) -> Markup:
    """Isolate the right-to-left words in English text, which would pull nearby numbers along."""

    def isolate(piece: re.Match[str]) -> str:
        text = piece["text"]
        is_english = text and re.search("[A-Za-z]", unescape(text))
        return _RIGHT_TO_LEFT.sub(r"<bdi>\g<0></bdi>", text) if is_english else piece[0]

    return Markup(_MARKUP.sub(isolate, markup)) if _RIGHT_TO_LEFT.search(markup) else markup


class SiteLabels:
    """The labels of the hospitals whose ids do not show their sites' names."""

    def __init__(self, sites: Mapping[str, str]) -> None:
        self._names = {
            hospital: _clean(site if hospital_name(site) == hospital else f"{site} ({hospital})")
            for hospital, site in sites.items()
            if hospital not in (site, f"site-{site.lower()}")
        }
        """The label of each id that stands alone, as in a cell or on an axis."""
        if any(site in self._names for site in sites.values()):
            self._names = {}  # a site is called like a hospital, so a name could mean either
        self._labels = {
            hospital: label
            for hospital, label in self._names.items()
            if _is_distinct(hospital, sites[hospital])
        }
        """The label of each id that is also replaced inside a sentence."""
        ids = re.compile(_ID.format("|".join(map(re.escape, self._labels))))
        # Labels and the names of sites match too, so that an id inside them is left alone.
        names = (*self._labels.values(), *filter(ids.search, sites.values()))
        kept = map(re.escape, sorted(names, key=len, reverse=True))
        self._pattern = re.compile("|".join((*kept, ids.pattern)))

    def label_text(self, text: str) -> str:
        """Label the hospitals in a plain text."""
        if text in self._names or not self._labels:
            return self._names.get(text, text)
        return self._pattern.sub(lambda found: self._labels.get(found[0], found[0]), text)

    def label_markup(self, markup: Markup) -> Markup:
        """Label the hospitals in the text and the tooltips of markup that `tag` has made."""
        return Markup(_MARKUP.sub(self._label_piece, markup)) if self._names else markup

    def _label_piece(self, piece: re.Match[str]) -> str:
        if text := piece["text"] or piece["hint"]:
            labelled = escape(self.label_text(unescape(text)))
            return f"{piece['start'] or ''}{labelled}{piece['end'] or ''}"
        return piece[0]

    def label_figure(self, value: Any) -> Any:
        """Copy a chart or a diagram, or any value in it, with its hospitals labelled."""
        if not self._names:
            return value
        if type(value) is str:
            return self.label_text(value)
        if type(value) in (tuple, list, frozenset):
            return type(value)(map(self.label_figure, value))
        if isinstance(value, Mapping):
            return dict(map(self.label_figure, value.items()))
        if isinstance(value, QuorumChart):  # its quorum sets refer to the nodes by their ids
            nodes = {node: self.label_figure(drawn) for node, drawn in value.nodes.items()}
            return replace(value, nodes=nodes)
        if is_dataclass(value) and not isinstance(value, type):
            names = (field.name for field in fields(value) if field.name not in _KEPT_FIELDS)
            return replace(value, **{key: self.label_figure(getattr(value, key)) for key in names})
        return value


def _clean(label: str) -> str:
    """Put a label on one line with plain spaces, and escape its control characters."""
    return _WITHOUT_MARKS.sub(lambda found: printable(found[0]), " ".join(label.split()))


def _is_distinct(hospital: str, site: str) -> bool:
    """Whether to relabel an id inside sentences: it hides its site's name, and is no plain word."""
    if hospital in (site.lower(), f"site-{site.lower()}"):
        return False
    if re.fullmatch("[a-z]*", hospital):
        has_accents = hospital == hospital_name(site) and not site.isascii()
        return has_accents and len(hospital) > _WORD_LENGTH_MAX
    return True
