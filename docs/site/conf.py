"""Sphinx's settings for `make site`.

The pages are plain Markdown, without directives. The source folder is the root of the repository,
so that links to the README and to examples work as they do in a checkout.
"""

import re
from typing import Any

project = "tclearn"
extensions = ["myst_parser"]
root_doc = "docs/README"
include_patterns = [
    "*.md",
    "docs/**.md",
    "benchmarks/README.md",
    "tests/README.md",
    "fl/examples/README.md",
]
exclude_patterns = [".*", "build", "runs", "studies"]
highlight_language = "none"
suppress_warnings = ["misc.highlighting_failure"]  # Pygments does not know CSV.
myst_heading_anchors = 4
smartquotes = False

html_theme = "furo"
html_title = "tclearn"
html_extra_path = ["index.html"]
html_static_path = ["layout.css"]
html_css_files = ["layout.css"]
html_copy_source = False
html_show_copyright = False


def add_navigation(_app: object, name: str, source: list[str]) -> None:
    """Make the sidebar from the index: a group for each heading, with the pages that it lists."""
    if name != root_doc:
        return
    for section in re.split(r"(?m)^#+ ", source[0])[1:]:
        heading = section.partition("\n")[0]
        pages = "\n".join(re.findall(r"\]\(([^)#]+)\.md\)", section))
        source[0] += f"\n```{{toctree}}\n:hidden:\n:caption: {heading}\n\n{pages}\n```\n"
    # Every page needs a place in the sidebar, and the index does not list the project's README.
    source[0] += "\n```{toctree}\n:hidden:\n\nREADME <../README>\n```\n"


def setup(app: Any) -> None:
    """Register the navigation with Sphinx."""
    app.connect("source-read", add_navigation)
