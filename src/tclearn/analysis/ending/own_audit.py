"""Audits a run to determine its outcome, but only if it may have a fork or a hospital to convict.

Auditing any other run would take time and not change its outcome; a metamorphic test (the `story`
relation) checks that. An audit at level L3 also verifies every norm proof, which one at level L2
does not.
"""

from tclearn.config.faults import hospital_of
from tclearn.ledger.audit import AuditOptions, AuditReport, Level, audit_run
from tclearn.ledger.errors import LedgerError
from tclearn.simulation.runs.reading.results import RunResult

from .tables import RunTables


def audit_if_needed(run: RunResult, tables: RunTables) -> AuditReport | None:
    """Audit a run that has a Byzantine hospital, a forged proof or a disagreement."""
    facts = run.facts
    accounts = facts.accounts.hospitals.values() if facts.accounts else ()
    forgers = {hospital_of(update["hospital"]) for update in tables.updates if update["forged"]}
    if forgers.difference(facts.accused or ()):
        level = Level.L3  # lower levels verify only the proofs that are kept as evidence
    elif facts.has_disagreement or any(account.byzantine for account in accounts):
        level = Level.L2
    else:
        return None

    try:
        return audit_run(run.path, AuditOptions(level))
    except LedgerError:
        return None
