"""FLamby's heart disease and TCGA-BRCA tables, on their given test folds."""

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, stdev
from tempfile import TemporaryDirectory
from typing import Final

import tclearn
from benchmarks.checkout import ROOT
from tclearn.analysis.replay.audit import add_replay_findings
from tclearn.fl.tasks import MILLION
from tclearn.ledger.audit import AuditOptions, Level, audit_run

from .cases import DEFENCES, case_settings


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """A task of FLamby."""

    file: str
    poisoner: str
    """Its largest site."""
    settings: tuple[str, ...] = ()
    """What its example needs to read this file."""


TABLES: Final[Mapping[str, Table]] = {
    "heart": Table(
        file="heart.csv",
        poisoner="cleveland",
        settings=(
            "data.label=disease",
            "data.patient=each-row",
            "data.site=site",
            "data.test={fold: test}",
            "data.columns.categories=[cp, restecg]",
        ),
    ),
    "tcga-brca": Table(file="tcga-brca.csv", poisoner="northeast"),
}
"""By the name of the example."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    """One case with one seed."""

    task: str
    defence: str
    case: str
    seed: int
    global_score: float
    """On G, for choosing settings."""
    test_score: float
    rejected: int
    """Rounds without an accepted model."""
    rounds: int
    quarantined_honest: int
    cpu_s: float
    """Of the run, without the audit."""
    judgement: str
    """Of the audit at L5."""


def example_of(folder: Path, task: str) -> tuple[Path, list[str]]:
    """The example of a task, with the settings that make it read FLamby's file in a folder."""
    table = TABLES[task]
    source = f"data.source={json.dumps(str(folder / table.file))}"
    return ROOT / "examples" / f"{task}.yaml", [source, *table.settings, "training.baselines=none"]


def measure(
    folder: Path,
    task: str,
    case: str,
    seed: int,
    settings: Sequence[str] = (),
    *,
    defence: str = "selection",
    audit: bool = True,
) -> Result:
    """Run one case, and audit it at L5."""
    example, reading = example_of(folder, task)
    settings = [*reading, *DEFENCES[defence], *settings]
    settings += case_settings(case, TABLES[task].poisoner)
    with TemporaryDirectory() as parent:
        began = time.process_time()
        run = tclearn.run(example, Path(parent, "run"), settings=settings, seed=seed)
        cpu_s = time.process_time() - began
        return Result(
            task=task,
            defence=defence,
            case=case,
            seed=seed,
            global_score=run.summary["global_score"]["final"] / MILLION,
            test_score=run.summary["test_score"]["coalition"] / MILLION,
            rejected=run.summary["rejected"],
            rounds=run.scenario.rounds,
            quarantined_honest=len(run.facts.quarantined_honest or ()),
            cpu_s=cpu_s,
            judgement=_audit(run.path) if audit else "not audited",
        )


def _audit(run: Path) -> str:
    options = AuditOptions(level=Level.L5)
    report = add_replay_findings(audit_run(run, options), run, options, lambda *_: None, None)
    return report.judgement.name


def format_results(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table of the means over seeds, with the standard deviation on T."""
    yield "|task|defence|case|seeds|on G|on T|rounds lost|honest quarantined|CPU s|L5|"
    yield "|---" * 10 + "|"
    for key in dict.fromkeys((each.task, each.defence, each.case) for each in results):
        own = [each for each in results if (each.task, each.defence, each.case) == key]
        on_test = [each.test_score for each in own]
        cells = (
            *key,
            len(own),
            f"{mean(each.global_score for each in own):.3f}",
            f"{mean(on_test):.3f}" + (f" ± {stdev(on_test):.3f}" if len(own) > 1 else ""),
            f"{sum(each.rejected for each in own)} of {sum(each.rounds for each in own)}",
            sum(each.quarantined_honest for each in own),
            f"{mean(each.cpu_s for each in own):.1f}",
            ", ".join(sorted({each.judgement for each in own})),
        )
        yield f"| {' | '.join(map(str, cells))} |"
