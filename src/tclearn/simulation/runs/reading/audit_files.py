"""Reads an earlier audit's report to continue from it, and writes evidence files and anchors."""

import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.ledger.audit import AuditOptions, AuditReport, Judgement, Level, Resume, audit_run
from tclearn.ledger.audit.continuations import SIGNED_AGAIN
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import StoreError
from tclearn.ledger.evidence.files import encode_evidence
from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.ledger.transparency.anchor import (
    ANCHOR_SIZE_MAX,
    Anchor,
    AnchorError,
    format_anchor,
    parse_anchor,
)
from tclearn.osutil.files import cannot_write, check_new, read_input, write_new, write_unclaimed

from .anchoring import build_anchor


def resume_points(path: Path) -> Mapping[str, Resume]:
    """Read from an earlier audit's JSON report the point up to which it checked each replica.

    Raises:
        StoreError: The file is not a report, or the audit had findings.
    """
    try:
        report = json.loads(read_input(path))
        if report["verdict"] == Judgement.INVALID.value or report["level"] < Level.L2:
            raise StoreError(f"{path}: expected a report of level L2 or above, without findings")
        return {
            replica["node"]: _parse_end(replica, str(path))
            for replica in report["replicas"]
            # A copy that was kept elsewhere has no coverage, and is no replica of the run.
            if "covered" not in replica or replica["covered"]["checkpoint"] is not None
        }
    except ValueError, KeyError, TypeError, RecursionError:
        raise StoreError(f"{path} is not the JSON report of an audit") from None


def _parse_end(replica: Mapping[str, Any], source: str) -> Resume:
    size = replica["size"]
    if type(size) is not int:
        raise TypeError(size)
    keys = filter(replica.get, ("chain_head", "content"))
    digests = {key: _parse_digest(replica[key]) for key in keys}
    return Resume(size, _parse_digest(replica["root"]), source, **digests)


def _parse_digest(text: str) -> Digest:
    digest = bytes.fromhex(text)
    if len(digest) != DIGEST_SIZE:
        raise ValueError(text)
    return Digest(digest)


def write_evidence(report: AuditReport, folder: Path) -> dict[str, Path]:
    """Write evidence files, and return them by name; an audit writes into a run only on request.

    A name says only what, when and who, so evidence from another run may have it already.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
        return {
            name: write_unclaimed(folder / f"{name}.cbor", encode_evidence(evidence))
            for name, evidence in sorted(report.evidence.items())
        }
    except OSError as error:
        raise StoreError(f"cannot write evidence in {folder}: {error.strerror}") from None


def write_anchor(run: Path, path: Path, *, renew: bool) -> Anchor:
    """Audit a run and write its anchor. With `renew`, an earlier anchor of the run is replaced.

    Raises:
        StoreError: The run is invalid, or the file is inside the run or cannot be written.
    """
    if path.resolve().is_relative_to(run.resolve()):
        raise StoreError(f"{path} is inside the run: keep an anchor elsewhere, with --out")
    earlier = _read_earlier_anchor(path) if renew else None
    if earlier is None:
        check_new(path)
    report = audit_run(run, AuditOptions(anchor=earlier, anchor_source=str(path)))
    # False verdicts are no damage to the ledger, and an anchor keeps that evidence from vanishing.
    false_votes = Code.FALSE_VERDICT, Code.STEP_TOO_LONG
    damage = [finding for finding in report.findings if finding.code not in false_votes]
    if damage:
        other = "" if earlier is None else f"; if {path} belongs to another run, give another --out"
        raise StoreError(f"{run} is invalid and cannot be anchored: {damage[0]}{other}")
    if (doubt := SIGNED_AGAIN.format(path)) in report.gaps:
        raise StoreError(f"{doubt} Keep it, and give another --out")
    anchor = build_anchor(run, {fault.node for fault in report.recorded})
    content = format_anchor(anchor)
    if earlier is None:
        write_new({path: content})
    else:
        _write_over(path, content)
    # The file of a large coalition has fewer signatures than its replicas.
    written = {head.replica: head for head in parse_anchor(content).replicas}
    return replace(anchor, replicas=tuple(written[head.replica] for head in anchor.replicas))


def _read_earlier_anchor(path: Path) -> Anchor | None:
    """Read the existing anchor that is to be renewed; None if it is missing or unreadable."""
    try:
        return parse_anchor(read_regular(path, ANCHOR_SIZE_MAX))
    except OSError, AnchorError:
        return None


def _write_over(path: Path, content: bytes) -> None:
    try:
        replace_file(path, content)
    except OSError as error:
        raise cannot_write(path, error) from None
