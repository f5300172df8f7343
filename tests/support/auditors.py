"""Imitates an auditor who has another user account."""

import errno
import io
import os
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from tests.support.program import one_object, tclearn


def audit(run, *words, cwd=None):
    """Return the status and the JSON report of an audit."""
    done = tclearn("audit", run, "--json", *words, cwd=cwd)
    assert done.returncode != 2, done.stdout + done.stderr
    return done.returncode, one_object(done.stdout)


def list_findings(report):
    return {(finding["code"], finding["node"]) for finding in report["findings"]}


def list_private(run):
    """The files and folders that only their owner may read, whatever the umask is."""
    names = "signstate", "witness", "epoch-keys", "own-updates", "files.key", "secret.key"
    return [*(path for name in names for path in run.rglob(name)), *run.glob("hospitals/*")]


@contextmanager
def denied(paths):
    """Deny access to these paths and all below them. File modes would not stop root."""
    closed = set(paths)

    def guard(function, *, opens):
        def guarded(path, *arguments, **options):
            place = Path() if isinstance(path, int) else Path(os.fsdecode(path)).absolute()
            if (opens and place in closed) or not closed.isdisjoint(place.parents):
                raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
            return function(path, *arguments, **options)

        return guarded

    with (
        patch("os.open", guard(os.open, opens=True)),
        patch("io.open", guard(io.open, opens=True)),
        patch("os.scandir", guard(os.scandir, opens=True)),
        patch("os.listdir", guard(os.listdir, opens=True)),
        patch("os.stat", guard(os.stat, opens=False)),
        patch("os.lstat", guard(os.lstat, opens=False)),
    ):
        yield
