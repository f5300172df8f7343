"""The grouping and order of commands in the help, and of scenarios and studies in the list."""

from collections.abc import Mapping, Sequence
from typing import Final

USES: Final = (
    ("run a coalition", "tclearn run quickstart"),
    ("audit its ledger", "tclearn audit runs/quickstart"),
    ("find its limits", "tclearn threshold quickstart"),
)
"""The three uses of the program, each with a first command."""

COMMAND_GROUPS: Final[Mapping[str, Sequence[str]]] = {
    "Start here": ("run", "audit", "threshold", "study", "report", "list"),
    "Scenarios and data": ("show", "data", "examples", "schema", "calibrate", "doctor"),
    "Runs, ledgers and models": (
        *("ledger", "replay", "compare", "sees", "share", "pack"),
        *("anchor", "evidence", "export-model", "check-model"),
    ),
    "Quorums and consensus": ("quorums", "explore"),
    "Article demonstrations (separate from the core commands above)": (
        *("classical", "proof", "principles"),
        *("screen", "vault", "watermark", "unlearning"),
    ),
}
"""Commands by topic. All groups but the last form the core of the program."""

FIRST_SCENARIOS: Final = (
    "quickstart",
    "tour",
    "fedavg",
    "federated-trust",
    "majority-twin",
    "partition-heals",
    "backdoor",
    "private",
    "zkfl-pq",
    "members-change",
)
FIRST_STUDIES: Final = ("failure-curves", "honest-majority")
"""The starting points that ``tclearn list`` shows without ``--all``."""

SCENARIO_GROUPS: Final[Mapping[str, tuple[str, ...]]] = {
    "First steps": (
        "quickstart",
        "tour",
        "whole-design",
        "honest",
        "fedavg",
        "scanners",
        "segmentation",
        "survival",
    ),
    "Agreement and faults": (
        "federated-trust",
        "scp-honest",
        "scp-hierarchical",
        "scp-stellar-core",
        "pbft-view-change",
        "authority-outage",
        "crash-recover",
        "partition-heals",
        "read-only",
        "slow-links",
    ),
    "Equivocation and forks": (
        "majority-twin",
        "two-thirds-twin",
        "twin-below-bound",
        "twin-at-bound",
        "two-faced-leader",
        "authority-lies",
        "slice-liar",
    ),
    "Poisoning": (
        "selection",
        "one-stops-all",
        "knows-the-rule",
        "backdoor",
        "colluding-acceptance",
        "framed-hospital",
    ),
    "Privacy": (
        "masked-round",
        "masked-cheat",
        "masked-false-sum",
        "masked-colluders",
        "hidden-poisoner",
        "forked-collection",
        "joint-key",
        "member-leaves",
        "harvest-now",
        "private",
        "norm-proof",
        "norm-proof-forged",
        "zkfl-pq",
        "zkfl-pq-he",
        "zkfl-pq-plain",
    ),
    "Governance": (
        "members-change",
        "unsafe-join",
        "contained",
        "leaked-key",
        "consent-withdrawn",
        "peer-review",
        "table-review",
        "opinions",
    ),
    "Records and consent": ("arrivals", "patients-withdraw", "consent-ignored", "ten-years"),
    "Screening and planning": ("screening", "dose-planning"),
}
"""Scenarios by topic."""

STUDY_GROUPS: Final[Mapping[str, tuple[str, ...]]] = {
    "Fault thresholds": (
        "failure-curves",
        "two-thirds",
        "majority-is-not-two-thirds",
        "voting-coalitions",
        "hierarchical-trust",
        "weighted-votes",
        "rational-hospitals",
        "gradual-corruption",
        "liveness",
        "weak-network",
        "adaptive",
        "random-liars",
        "committee",
        "committee-capture",
        "real-trust-graphs",
    ),
    "Latency and cost": (
        "round-latency",
        "network-loss",
        "proof-cost",
        "price-of-secrecy",
        "tclearn-levels",
    ),
    "Attacks and defences": (
        "selection",
        "honest-majority",
        "real-votes",
        "rules-against-attacks",
        "checks-against-attacks",
        "validation-ablation",
        "usual-losses",
        "knows-the-rule",
        "unlike-hospitals",
        "norm-bound-sweep",
        "backdoor-under-bound",
        "second-source",
        "zkfl-pq",
        "peer-review",
    ),
    "Learning": (
        "task-difficulty",
        "federated-pooled-local",
        "sequential-vs-fedavg",
        "non-iid",
        "price-of-privacy",
        "dose-planning",
    ),
}
"""Studies by topic."""
