"""Print the length of every page of the manual.

    python -m docs.generators.words

A word is a run of characters between spaces or table borders that has a letter or a digit, also
in code blocks. Borders, bullets and operators are no words, so that the spacing of a table does
not change the count. The second column counts everything between spaces, as `wc -w` does.
"""

import re

from . import ROOT


def word_count(text: str) -> int:
    """Count the words of a Markdown text."""
    return sum(any(map(str.isalnum, each)) for each in re.split(r"[\s|]+", text))


def main() -> None:
    """Print both counts for each page, and their sums."""
    pages = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])
    texts = {str(page.relative_to(ROOT)): page.read_text("utf-8") for page in pages}
    print("words  wc -w")
    for name, text in {**texts, "total": "\n".join(texts.values())}.items():
        print(f"{word_count(text):5}  {len(text.split()):5}  {name}")


if __name__ == "__main__":
    main()
