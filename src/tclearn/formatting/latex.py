"""Writes a table as LaTeX, with the rules of the package booktabs. Plain text is always escaped."""

import re
import unicodedata
from collections.abc import Iterable
from typing import Final

from .humanize import printable
from .parts import Table, Text, spans, strip_styles

_GREEK_NAMES: Final = (
    "alpha beta gamma delta varepsilon zeta eta theta iota kappa lambda mu nu xi pi rho sigma tau "
    "upsilon varphi chi psi omega Gamma Delta Theta Lambda Xi Pi Sigma Phi Psi Omega"
)
_SIGN_NAMES: Final = (
    "± pm ∓ mp × times ÷ div ⋅ cdot ∗ ast ∘ circ ⊕ oplus ⊗ otimes ≤ leq ≥ geq ⩽ leq ⩾ geq ≠ neq "  # noqa: RUF001 (the signs are meant)
    "≈ approx ∼ sim ≃ simeq ≅ cong ≡ equiv ∝ propto ≪ ll ≫ gg ∞ infty √ surd ∑ sum ∏ prod ∫ int "  # noqa: RUF001 (the signs are meant)
    "∂ partial ∇ nabla ∆ Delta ℓ ell ∈ in ∉ notin ⊂ subset ⊆ subseteq ∪ cup ∩ cap ∅ emptyset "  # noqa: RUF001 (the signs are meant)
    "∀ forall ∃ exists ∧ wedge ∨ vee ⊥ perp ⊤ top ‖ Vert ∥ parallel ⌊ lfloor ⌋ rfloor ⌈ lceil "  # noqa: RUF001 (the signs are meant)
    "⌉ rceil ⟨ langle ⟩ rangle → to ← gets ↔ leftrightarrow ⇒ Rightarrow ↑ uparrow ↓ downarrow "
    "µ mu ϵ epsilon ϕ phi ϑ vartheta ς varsigma"
)
_SYMBOLS: Final = {
    **dict(zip("αβγδεζηθικλμνξπρστυφχψωΓΔΘΛΞΠΣΦΨΩ", _GREEK_NAMES.split(), strict=True)),
    **dict(re.findall(r"(\S) (\S+)", _SIGN_NAMES)),
}
"""The commands for symbols that labels often have, and at which pdfLaTeX would stop."""
_SCRIPTS: Final = {"<sub>": "textsubscript", "<super>": "textsuperscript"}
"""The commands for Unicode's lowered and raised characters, by the tag of their decomposition."""
_BEYOND_PDFLATEX: Final = re.compile(r"[^\0-\u017e\u2013\u2014\u2018\u2019“”„†‡•…€]|[ĦħĸĿŀŉŦŧ]")
"""A character that pdfLaTeX cannot set with the font encoding T1."""
_ESCAPES: Final = str.maketrans(
    {
        **{character: f"\\{character}" for character in "#$%&_{}"},
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
        **{symbol: f"$\\{command}$" for symbol, command in _SYMBOLS.items()},
        "\N{MINUS SIGN}": "$-$",
        "\N{PRIME}": "$'$",
        # At the start of a row, these would be read as arguments of the line break before it.
        "[": "{[}",
        "*": "{*}",
    }
)


def latex_table(table: Table) -> str:
    """Render a table as a float with its caption; numbers are aligned to the right."""
    first = table.rows[0] if table.rows else table.columns
    alignment = "".join("r" if any(span.number for span in spans(cell)) else "l" for cell in first)
    lines = [
        r"\centering",
        rf"\caption{{{_escape(table.caption)}}}",
        rf"\begin{{tabular}}{{{alignment}}}",
        r"\toprule",
        _row(table.columns),
        r"\midrule",
        *map(_row, table.rows),
        r"\bottomrule",
        r"\end{tabular}",
        r"\end{table}",
    ]
    body = "\n".join(lines)
    return f"\\begin{{table}}  % needs {_list_needs(body)}\n{body}\n"


def _list_needs(body: str) -> str:
    """Name the packages and the engine with which a table compiles."""
    needs = r"\usepackage{booktabs}"
    if beyond := "".join(dict.fromkeys(_BEYOND_PDFLATEX.findall(body))):
        return f"{needs}, and XeLaTeX or LuaLaTeX with a font that has {beyond}"
    return needs if body.isascii() else rf"{needs} \usepackage[T1]{{fontenc}}"


def _row(cells: Iterable[Text]) -> str:
    return " & ".join(map(_escape, cells)) + r" \\"


def _escape(text: Text) -> str:
    composed = unicodedata.normalize("NFC", printable(strip_styles(text)))
    return "".join(map(_escape_character, composed))


def _escape_character(character: str) -> str:
    tag = unicodedata.decomposition(character).partition(" ")[0]
    if tag not in _SCRIPTS:
        return character.translate(_ESCAPES)
    plain = unicodedata.normalize("NFKC", character)
    return f"\\{_SCRIPTS[tag]}{{{plain.translate(_ESCAPES)}}}"
