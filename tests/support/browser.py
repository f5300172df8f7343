"""Opens HTML reports in headless Chromium, and records their errors and network requests."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

import pytest
from playwright.sync_api import (
    Browser,
    ConsoleMessage,
    Error,
    Page,
    Request,
    ViewportSize,
    expect,
    sync_playwright,
)

from tests.support.program import TIME_LIMIT_S

_TIME_LIMIT_MS = 1000 * TIME_LIMIT_S
"""For starting the browser and loading a page, which may take long on a busy machine."""
_WAIT_MAX_MS = 15_000
"""For an assertion or action on a loaded page. Reports fetch nothing, so they answer at once."""
LAUNCH = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-smooth-scrolling",
    "--disable-software-rasterizer",
)
_DESKTOP: ViewportSize = {"width": 1280, "height": 720}
_idle_tabs: dict[Browser, list[Page]] = {}
"""Tabs are used again, because a new one costs more than most pages. Reports store nothing."""


@dataclass
class Opened:
    """A page that was opened from a file."""

    page: Page
    troubles: list[str] = field(default_factory=list)
    """The errors that the page logged or threw, and its requests for anything but its own file."""


@contextmanager
def chromium() -> Iterator[Browser]:
    """Start Chromium; skip where there is none."""
    executable = shutil.which("chromium") or shutil.which("chromium-browser")
    if executable is None:
        pytest.skip("there is no chromium on this machine")
    expect.set_options(timeout=_WAIT_MAX_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=executable, args=list(LAUNCH), timeout=_TIME_LIMIT_MS
        )
        context = browser.new_context()
        context.set_default_navigation_timeout(_TIME_LIMIT_MS)
        context.set_default_timeout(_WAIT_MAX_MS)
        _idle_tabs[browser] = []
        yield browser
        del _idle_tabs[browser]
        browser.close()


def _take_tab(browser: Browser, file: Path) -> Page:
    if not _idle_tabs[browser]:
        return browser.contexts[0].new_page()
    page = _idle_tabs[browser].pop()
    if page.url.startswith(file.as_uri()):
        page.goto("about:blank")  # a mere reload would restore the last reader's place
    return page


@contextmanager
def opened(
    browser: Browser,
    file: Path,
    viewport: ViewportSize = _DESKTOP,
    color_scheme: Literal["light", "dark"] = "light",
) -> Iterator[Opened]:
    """Open a report from its file."""
    page = _take_tab(browser, file)
    page.set_viewport_size(viewport)
    page.emulate_media(color_scheme=color_scheme)
    tab = Opened(page)

    def note_error(error: Error) -> None:
        tab.troubles.append(f"page error: {error}")

    def note_message(message: ConsoleMessage) -> None:
        if message.type == "error":
            tab.troubles.append(f"error: {message.text}")

    def note_request(request: Request) -> None:
        if request.url != file.as_uri():
            tab.troubles.append(f"request: {request.url}")

    page.on("pageerror", note_error)
    page.on("console", note_message)
    page.on("request", note_request)
    page.goto(file.as_uri())
    yield tab
    if tab.troubles:  # more may follow, which the next test must not get
        page.close()
        return
    page.remove_listener("pageerror", note_error)
    page.remove_listener("console", note_message)
    page.remove_listener("request", note_request)
    _idle_tabs[browser].append(page)
