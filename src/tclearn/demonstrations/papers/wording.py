"""The appendix of a study as tables and JSON."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict

from tclearn.analysis.leakage.matrix import ObserverRow
from tclearn.formatting.humanize import duration, percent, plural, seconds, size
from tclearn.formatting.parts import Facts, Output, Part, Table, bold, dim
from tclearn.simulation.runs.summary_parts.cheats import cheat_rows
from tclearn.studies.definition.plan import StudyPlan
from tclearn.studies.definition.schema import AppendixSection

from . import published_results as paper
from .appendix import Measurements
from .levels import ObservedCell, observe_cells
from .published_crypto import ENCRYPTED
from .published_protocol import Cheat, ServerRun
from .zkfl_pq import AblationRow, OurRun, compare_with_paper


def appendix_output(section: AppendixSection, plan: StudyPlan, saved: Measurements) -> Output:
    """Show the appendix of a study, after taking the measurements that are not saved yet."""
    if section.kind == "observers":
        cells = observe_cells(plan, saved)
        return Output(["", *_observers(cells)], [asdict(cell) for cell in cells])
    comparison = compare_with_paper(section, plan.study.seed, saved)
    tables = (
        _results(comparison.protocols),
        _cheats(comparison.cheats, comparison.protocols["zkfl-pq-he"]),
        _ablation(comparison.ablation),
        _stages(comparison.protocols),
        _security(comparison.protocols),
    )
    return Output([part for table in tables for part in ("", *table)], asdict(comparison))


def _observers(cells: Sequence[ObservedCell]) -> Iterator[Part]:
    yield bold("Data readable by each observer, in the first replication of each cell")
    rows = [
        (
            cell.label,
            *map(_reads, (cell.listener, cell.auditor)),
            str(cell.member_updates),
            percent(cell.test_score),
            seconds(cell.round_us),
            size(cell.round_bytes),
        )
        for cell in cells
    ]
    yield Table(("", "eavesdropper", "auditor", "one member", "on T", "per round", "sent"), rows)
    yield dim("eavesdropper, auditor: how many models, and how many single updates, each can read.")
    yield dim("one member: the most updates of others that any member can read without cheating.")
    yield dim("per round: simulated time.")
    yield dim("Each run with a joint key states how many attackers it withstands.")


def _reads(seen: ObserverRow) -> str:
    return f"{seen.models}, {seen.updates} of {seen.updates_of}"


def _results(protocols: Mapping[str, OurRun]) -> Iterator[Part]:
    yield bold("The paper's experiment: one of five hospitals submits noise")
    rows: list[Sequence[str]] = []
    for name, run in protocols.items():
        if name in paper.PROTOCOLS:
            rows.append((name, "paper", *paper.PROTOCOLS[name].results))
        loss = "-" if run.loss is None else f"{run.loss:.3g}"
        refused = f"{run.detected} of {run.poisoned}" + (", convicted" if run.convicted else "")
        costs = seconds(run.round_us), size(run.round_bytes)
        rows.append((name, "here", percent(run.test_score), loss, refused, *costs))
    yield Table(("protocol", "", "accuracy", "loss", "noise refused", "per round", "sent"), rows)
    yield dim("The paper gives wall time, and counts only uploads (for ZKFL-PQ, 0.5 % of them).")
    yield dim("Here, time is simulated, all messages count, and the loss is measured on G.")
    yield dim("A model whose weights overflow counts as rejected.")


def _cheats(cheats: Mapping[Cheat, ServerRun], joint_key: OurRun) -> Iterator[Part]:
    yield bold("The paper's own proof and encryption, run here")
    rows = [
        (cheat.value, f"{run.detected} of {run.poisoned}", percent(run.test_score))
        for cheat, run in cheats.items()
    ]
    yield Table(("the attacker", "noise refused", "accuracy"), rows)
    run = cheats[Cheat.NONE]
    zeros = percent(1e6 * run.zeros / (ENCRYPTED * run.honest))
    yield f"Of the {ENCRYPTED} encrypted parameters of honest updates, {zeros} are rounded to zero."
    if joint_key.cheats is not None:
        yield from ("", bold("Attacks on the joint key of our zkfl-pq-he"))
        yield Facts(list(cheat_rows(joint_key.cheats)))
        colluders = plural(joint_key.cheats.colluders_max or 0, "attacker")
        yield dim(f"The key withstands {colluders}. The sum can still leak information.")


def _ablation(ablation: Sequence[AblationRow]) -> Iterator[Part]:
    yield bold("Detection and false positives")
    rows = [
        (
            f"{row.experiment.norm_bound:g}",
            str(row.experiment.attackers),
            paper.ABLATION.get((row.experiment.norm_bound, row.experiment.attackers), "-"),
            _format_rejections(row.published),
            _format_rejections(row.ours),
            f"{row.ours.accepted} of {row.experiment.rounds}",
            percent(row.ours.test_score),
        )
        for row in ablation
    ]
    columns = ("tau", "attackers", "paper", "its protocol here", "zkfl-pq", "models", "accuracy")
    yield Table(columns, rows)
    yield dim("A cell counts poisoned updates rejected, then honest ones rejected or clipped.")
    yield dim("The last two columns are for zkfl-pq, which tolerates one attacker among five.")


def _format_rejections(run: ServerRun | OurRun) -> str:
    return f"{run.detected}/{run.poisoned}, {run.false_alarms}/{run.honest}"


def _stages(protocols: Mapping[str, OurRun]) -> Iterator[Part]:
    yield bold("Computing time per round, all hospitals")
    times = [run.stage_us for run in protocols.values()]
    rows = [
        (
            stage,
            paper.STAGES.get(stage, "-"),
            *(duration(stage_us[stage]) if stage in stage_us else "-" for stage_us in times),
        )
        for stage in dict.fromkeys(stage for stage_us in times for stage in stage_us)
    ]
    yield Table(("stage", "paper", *protocols), rows)
    yield dim("Our times come from the cost profile, which leaves out the transport's encryption.")
    if any("prove-ciphertext" in stages for stages in times):
        yield dim("prove-ciphertext, check-ciphertext: proofs that the paper's protocol lacks.")


def _security(protocols: Mapping[str, OurRun]) -> Iterator[Part]:
    yield bold("Six security metrics")

    def cell(protocol: str, index: int, measure: str) -> str:
        ours = percent(protocols[protocol].security[measure])
        quoted = paper.PROTOCOLS.get(protocol)
        return ours if quoted is None else f"{ours} ({10 * quoted.dimensions[index]})"

    rows = [
        (measure, *(cell(protocol, index, measure) for protocol in protocols))
        for index, measure in enumerate(protocols["plain"].security)
    ]
    yield Table(("measure", *protocols), rows)
    yield dim("Our values measure secrecy against outsiders. The paper's are in brackets.")
    yield dim("The first two rows count signatures and consensus, which the paper lacks.")
