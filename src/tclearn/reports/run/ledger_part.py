"""The ledger section of an HTML report."""

from pathlib import Path

from tclearn.formatting.shell import quote_word

from ..chain.branches import ChainTree
from ..page.parts import Absent, PageSection


def ledger_section(run: Path, tree: ChainTree | None) -> PageSection:
    """Build a page's ledger section, with the explorer or the reason for its absence."""
    return PageSection(
        key="ledger",
        title="Ledger",
        words="Select a block; the arrow keys move through the list. Each voter validates a "
        "model on the shared set G and on its local set L. The reason 'global-score' means that "
        "the score on G fell too far, and 'local-score' that the score on L did. To list the "
        "blocks of a replica:",
        parts=(
            tree or Absent("The ledger", "its replicas are unreadable or differ in their genesis"),
        ),
        command=f"tclearn ledger log {quote_word(str(run))}",
    )
