"""Writes a table as LaTeX, with the rules of the package booktabs. Plain text is always escaped."""

from collections.abc import Iterable
from typing import Final

from .humanize import printable
from .parts import Table, Text, spans, strip_styles

_GREEK_NAMES: Final = (
    "alpha beta gamma delta varepsilon zeta eta theta iota kappa lambda mu nu xi pi rho sigma tau "
    "upsilon varphi chi psi omega Gamma Delta Theta Lambda Xi Pi Sigma Phi Psi Omega"
)
_SYMBOLS: Final = {
    **dict(zip("αβγδεζηθικλμνξπρστυφχψωΓΔΘΛΞΠΣΦΨΩ", _GREEK_NAMES.split(), strict=True)),
    "±": "pm",
    "≤": "leq",
    "≥": "geq",
    "≈": "approx",
    "∞": "infty",
}
"""The commands for symbols that labels often have, and at which pdfLaTeX would stop."""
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
        r"\begin{table}  % needs \usepackage{booktabs}",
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
    return "\n".join(lines) + "\n"


def _row(cells: Iterable[Text]) -> str:
    return " & ".join(map(_escape, cells)) + r" \\"


def _escape(text: Text) -> str:
    return printable(strip_styles(text)).translate(_ESCAPES)
