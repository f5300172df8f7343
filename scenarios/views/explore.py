"""An exploration, or one of its cases, as text and JSON."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from ..agreement.properties import Property, Violation
from ..exploration.findings import Found
from ..exploration.twins.case import Case
from ..exploration.twins.configurations import Pace
from ..exploration.twins.lockstep import Lockstep
from ..exploration.twins.search import CaseCount, Report
from ..exploration.twins.space import Bounds
from ..exploration.twins.trace import trace
from ..scenario.permission import code_is_allowed
from ..scenario.scenario import Scenario
from ..text.parts import Facts, Output, Part, expectation, good, unsure
from ..text.shell import command_line
from ..text.words import plural


@dataclass(frozen=True, slots=True, kw_only=True)
class ExplorationView:
    """Shows the results of exploring one system."""

    scenario: Scenario
    lockstep: Lockstep
    pace: Pace
    termination: bool
    """Whether a run without a decision is a violation."""
    source: str
    """The scenario as the user named it."""
    overrides: Sequence[str]

    def search(self, bounds: Bounds, report: Report, stopped_by: int | None) -> Output:
        """Show how much was explored, and the violation if one was found."""
        coverage, spent = report.coverage, report.coverage.seconds
        ending = "exhausted" if coverage.explored == coverage.size else "sampled"
        if report.found is not None:
            ending, result = "violated", self._violation(report.found)
        elif stopped_by is not None:
            ending = "interrupted"
            result = Output([(unsure(ending), ": nothing violated so far")], None, 128 + stopped_by)
        elif not coverage.explored:
            reason = ": the limit was reached before the first case"
            result = Output([(unsure("undecided"), reason)], None, 3)
        else:
            held = ["agreement", "validity", "consistency", *["termination"] * self.termination]
            result = Output([(good("nothing found"), f": {', '.join(held)} held in all of them")])
        data = {
            "scenario": self.scenario.name,
            "protocol": self.scenario.protocol.name,
            "hospitals": list(self.lockstep.system.hospitals),
            "seed": self.scenario.seed,
            "bounds": {
                "faulty": bounds.faulty,
                "rounds": bounds.cuts,
                "span": bounds.span,
                "last": bounds.rounds_of_last,
                "values": bounds.values,
                "mutations": bounds.mutations,
                "symmetry": bounds.symmetry,
                "cut_messages": "lost" if self.pace.loses else "wait",
                "free_values": self.pace.free,
                "patience": self.pace.patience,
            },
            "status": ending,
            "cases": {
                "space": coverage.size,
                "explored": coverage.explored,
                "undecided": coverage.undecided,
            },
            "speed": {
                "cpu_seconds": round(spent, 3),
                "cases_per_second": round(coverage.explored / spent) if spent else None,
            },
            "violation": result.data,
        }
        return Output([*self._covered(coverage, bounds), *result.parts], data, result.status)

    def case(self, case: Case) -> Output:
        """Show the trace of one case."""
        played = trace(self.lockstep, case, live=self.termination)
        violation = played.violation
        data = {
            "scenario": self.scenario.name,
            "protocol": self.scenario.protocol.name,
            "case": str(case),
            "violation": None if violation is None else _as_json(self.scenario, violation),
            "undecided": list(played.undecided),
            "culprits": dict(played.culprits),
            "trace": list(played.lines),
        }
        lines = [f"case {case}", *played.lines, *played.conclusion()]
        return Output(lines, data) if violation is None else self._judged(lines, data, violation)

    def command(self, case: Case | str) -> str:
        """Return the command that runs exactly this case."""
        words = ["tclearn", "explore", self.source, "--case", str(case)]
        if self.pace.loses:
            words.append("--drop")
        if self.pace.free:
            words.append("--free")
        if self.pace.patience != Pace().patience:
            words += ["--patience", str(self.pace.patience)]
        if self.termination:
            words.append("--termination")
        for override in self.overrides:
            words += ["--set", override]
        return command_line([*words, "--allow-code"] if code_is_allowed() else words)

    def _violation(self, found: Found[Case]) -> Output:
        played, repeat = (
            trace(self.lockstep, found.case, live=self.termination),
            self.command(found.case),
        )
        data = _as_json(self.scenario, found.violation) | {
            "case": str(found.case),
            "first_case": str(found.first),
            "culprits": dict(played.culprits),
            "trace": list(played.lines),
            "repeat": repeat,
        }
        lines = ["", *played.lines, *played.conclusion(), ""]
        facts = Facts([("case", f"{found.case}, minimised from {found.first}"), ("repeat", repeat)])
        return self._judged([*lines, facts], data, found.violation)

    def _judged(self, parts: Sequence[Part], data: object, violation: Violation) -> Output:
        met = _expected(self.scenario, violation)
        reason = f": the scenario says {violation.property.value}: violated" if met else ""
        return Output([*parts, (expectation(met), reason)], data, 0 if met else 1)

    def _covered(self, coverage: CaseCount, bounds: Bounds) -> Iterator[str]:
        twins = "nobody twinned" if not bounds.faulty else f"up to {bounds.faulty} twinned"
        rate = coverage.explored / coverage.seconds if coverage.seconds else 0
        yield (
            f"{coverage.explored:,} of {coverage.size:,} cases: "
            f"{len(self.lockstep.system.hospitals)} hospitals, {twins}, "
            f"{plural(bounds.cuts, 'cut')} of {plural(bounds.span, 'round')}"
            f"{'' if bounds.last is None else f' (the last of {bounds.last})'}, "
            f"{plural(bounds.values, 'value')}"
        )
        yield f"{coverage.undecided:,} undecided; {rate:,.0f} cases per CPU second"


def _expected(scenario: Scenario, violation: Violation) -> bool:
    """Whether the author of the scenario expects this property to be violated."""
    match violation.property:
        case Property.AGREEMENT:
            return scenario.expect.agreement in ("violated", "any")
        case Property.VALIDITY:
            return scenario.expect.validity in ("violated", "any")
        case Property.TERMINATION:
            return scenario.expect.termination in ("violated", "any")
        case _:
            return False


def _as_json(scenario: Scenario, violation: Violation) -> dict[str, Any]:
    return {
        "property": violation.property.value,
        "reason": violation.reason,
        "expected": _expected(scenario, violation),
    }
