"""The `zkfl-pq` appendix: the paper's experiments, with its protocol and with ours."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from tclearn.analysis.assessment.security_comparison import measure_security
from tclearn.config.scenario import Scenario
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.summary_parts.cheats import Cheats
from tclearn.simulation.runs.writing.running import run
from tclearn.studies.definition.schema import AppendixSection

from .appendix import Measurements
from .published_protocol import SIGMA, Cheat, Experiment, ServerRun, run_published

_PROTOCOLS: Final[Mapping[str, tuple[str, ...]]] = {
    "plain": ("zkfl-pq-plain",),
    "ml-kem": ("zkfl-pq-plain", "protection.transport=hybrid"),
    "zkfl-pq-he": ("zkfl-pq-he",),
    "zkfl-pq": ("zkfl-pq",),
}
"""The library scenario and the settings of each protocol that we compare with the paper."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OurRun:
    """One run of a coalition on the paper's task."""

    test_score: int
    """Accuracy on the test set T, in millionths."""
    loss: float | None
    """Cross-entropy on the shared validation set G."""
    accepted: int
    """The number of rounds that ended with a new model."""
    poisoned: int
    """The number of poisoned updates submitted; an attacker stops once it is proven faulty."""
    detected: int
    """The number of poisoned updates that are in no accepted model."""
    convicted: int
    """The number of hospitals that are proven faulty by their own signatures."""
    honest: int
    """The number of honest updates that were submitted."""
    false_alarms: int
    """The number of honest updates that exceeded the bound or whose proof was refused."""
    round_us: int
    """Simulated time per round."""
    round_bytes: int
    """The bytes of all messages sent, per round."""
    stage_us: Mapping[str, int]
    """Simulated computing time per round of all hospitals, by stage."""
    security: Mapping[str, int | None]
    """The six measures of security, in millionths; empty in the ablation."""
    cheats: Cheats | None
    """The results of a malicious member's attacks on a threshold key."""


@dataclass(frozen=True, slots=True)
class AblationRow:
    """The results of both protocols for one norm bound and one number of attackers."""

    experiment: Experiment
    published: ServerRun
    """The result of the paper's protocol."""
    ours: OurRun
    """The result of the scenario `zkfl-pq`."""


@dataclass(frozen=True, slots=True)
class PaperComparison:
    """All measurements of the comparison with the paper."""

    protocols: Mapping[str, OurRun]
    """The main experiment with our protocols."""
    cheats: Mapping[Cheat, ServerRun]
    """The main experiment with the paper's protocol, by attacker."""
    ablation: tuple[AblationRow, ...]


def compare_with_paper(section: AppendixSection, seed: int, saved: Measurements) -> PaperComparison:
    """Run the main experiment and the ablation, once each, as the paper does."""
    settings = (f"seed={seed}", f"model.hidden={list(section.hidden)}")

    def ours(name: str, protocol: str, experiment: Experiment) -> OurRun:
        scenario = _scenario(protocol, experiment, settings)
        return saved.get(name, OurRun, partial(_run, scenario, audited=experiment is main))

    def theirs(name: str, experiment: Experiment, cheat: Cheat = Cheat.NONE) -> ServerRun:
        task = _scenario("plain", experiment, settings)
        return saved.get(
            f"published-{name}",
            ServerRun,
            lambda: run_published(bootstrap(task), experiment, cheat),
        )

    grid = list(product(section.norm_bounds, section.attackers))
    saved.total = len(_PROTOCOLS) + len(Cheat) + 2 * len(grid)
    main = Experiment(rounds=section.rounds, from_round=min(4, section.rounds))
    protocols = {name: ours(name, name, main) for name in _PROTOCOLS}
    cheats = {cheat: theirs(cheat.name.lower(), main, cheat) for cheat in Cheat}
    ablation, rounds = [], min(5, section.rounds)
    for bound, count in grid:
        name = f"tau-{bound}-attackers-{count}"
        short = Experiment(
            rounds=rounds, from_round=min(3, rounds), attackers=count, norm_bound=bound
        )
        ablation.append(AblationRow(short, theirs(name, short), ours(name, "zkfl-pq", short)))
    return PaperComparison(protocols, cheats, tuple(ablation))


def _scenario(protocol: str, experiment: Experiment, settings: tuple[str, ...]) -> Scenario:
    name, *edits = _PROTOCOLS[protocol]
    shipped = load(name)
    proven = shipped.proof is not None
    noise = {"kind": "poison", "attack": "gaussian", "sigma": SIGMA, "forges": proven}
    faults = [
        {**noise, "hospital": shipped.hospitals[index], "from_round": experiment.from_round}
        for index in experiment.attacking(len(shipped.hospitals))
    ]
    edits += [f"rounds={experiment.rounds}", f"faults={json.dumps(faults)}"]
    if proven:
        edits.append(f"proof.norm_bound={experiment.norm_bound}")
    return load(name, [*settings, *edits])


def _run(scenario: Scenario, *, audited: bool) -> OurRun:
    with TemporaryDirectory(prefix="tclearn-appendix-") as folder:
        result = run(scenario, Path(folder) / "run")
        facts, updates, stages = result.facts, result.updates, result.stages
        security = measure_security(result) if audited else {}
    poisoned, honest = updates[updates["poisoned"]], updates[~updates["poisoned"]]
    busy_us = stages[stages["kind"] == "computing"].groupby("stage", sort=False)["busy_us"].sum()
    return OurRun(
        test_score=(facts.test_score or {})["coalition"],
        loss=None if facts.global_loss is None else facts.global_loss.final,
        accepted=facts.accepted or 0,
        poisoned=len(poisoned),
        detected=int((poisoned["fate"] != "accepted").sum()),
        convicted=len(facts.accused or {}),
        honest=len(honest),
        false_alarms=int((honest["over_bound"] | (honest["refused_count"] > 0)).sum()),
        round_us=(facts.simulated_us or 0) // scenario.rounds,
        round_bytes=int(stages["size_bytes"].sum()) // scenario.rounds,
        stage_us={
            str(stage): int(total_us) // scenario.rounds for stage, total_us in busy_us.items()
        },
        security=security,
        cheats=facts.cheats,
    )
