"""A real Chromium without a screen, and what a page did in it that it should not have."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

from tests.support.program import TIME_LIMIT_S

_TIME_LIMIT_MS = 1000 * TIME_LIMIT_S
"""Playwright's own limits, from five seconds on, would fail a test on a busy machine."""
LAUNCH = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)


@dataclass
class Opened:
    """A page that was opened from a file."""

    page: Page
    troubles: list[str] = field(default_factory=list)
    """Errors that it logged or threw, and requests beyond the file itself."""


@contextmanager
def chromium() -> Iterator[Browser]:
    """Start Chromium; skip where there is none."""
    found = shutil.which("chromium") or shutil.which("chromium-browser")
    if found is None:
        pytest.skip("there is no chromium on this machine")
    expect.set_options(timeout=_TIME_LIMIT_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=found, args=list(LAUNCH), timeout=_TIME_LIMIT_MS
        )
        yield browser
        browser.close()


@contextmanager
def opened(browser: Browser, file: Path, **context: Any) -> Iterator[Opened]:
    """Open a report from its file."""
    made = browser.new_context(**context)
    made.set_default_timeout(_TIME_LIMIT_MS)
    page = made.new_page()
    found = Opened(page)
    page.on("pageerror", lambda error: found.troubles.append(f"page error: {error}"))
    page.on(
        "console",
        lambda said: (
            found.troubles.append(f"{said.type}: {said.text}") if said.type == "error" else None
        ),
    )
    page.on(
        "request",
        lambda asked: (
            None if asked.url == file.as_uri() else found.troubles.append(f"request: {asked.url}")
        ),
    )
    page.goto(file.as_uri())
    yield found
    made.close()
