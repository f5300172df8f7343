"""Builds a checked family of cells from one value of each axis."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from copy import deepcopy
from dataclasses import replace
from itertools import compress
from pathlib import Path as FilePath
from typing import Any, TypeAlias, TypeGuard

from pydantic import ValidationError

from tclearn.analysis.exploration.system import HOSPITALS_MAX
from tclearn.config.constraints.checks import Path as YamlPath
from tclearn.config.constraints.checks import Problem, unknown_hospital
from tclearn.config.errors import MisfitError, ScenarioError, SimulationError
from tclearn.config.parsing.document import ERRORS_MAX, Document, anchor_paths, find, put
from tclearn.config.parsing.error_messages import describe_errors
from tclearn.config.parsing.guesses import advise_on_axis
from tclearn.config.parsing.hints import suggest_known
from tclearn.config.parsing.recovery import recover
from tclearn.config.parsing.selectors import select_hospital
from tclearn.config.parsing.spelling import spell_out
from tclearn.config.parsing.yaml_loader import dotted
from tclearn.config.scenario import BY_SITE, Scenario
from tclearn.config.schema.fields import Section
from tclearn.config.schema.short_forms import find_root
from tclearn.config.user_code.plugins import read_sources
from tclearn.fl.errors import FlError
from tclearn.formatting.humanize import percent_of_one
from tclearn.loading.pinned_files import pin_files
from tclearn.loading.scenario import FILES, check, read_plugin_sources, recover_scenario
from tclearn.loading.scenario import grammar as scenario_grammar
from tclearn.simulation.adversaries.expansion import find_unusable

from ..errors import StudyError
from ..estimation.theory import family_theory, verdicts_hide_forks
from ..execution.cell import ROLES, SPLIT, build_scenario, fill_fault, find_unfit_for, parse_faults
from ..execution.task import FULL_RUN_FAULTS, CellTask, replication_seed
from ..faults.conflicts import list_kept
from ..faults.incentives import PRICED
from ..faults.placement import Placement
from ..faults.placement import place as place_faulty
from ..faults.random_faults import RandomFaultModel
from ..faults.sizes import draws_sizes
from ..measures import FAILURES, MEASURES, SAFETY
from .axes import FAULTY_AXIS, Point, Setting, matches
from .claims import Label
from .family import Family, Question, fewest
from .fault_form import FILLED, FILLED_ADVICE, check_form
from .questions import build_question
from .schema import (
    OWN_KEYS,
    SCENARIO_KEYS,
    SEARCHES,
    CountRange,
    FaultySection,
    QuestionSection,
    Replications,
    Study,
    VerdictsSection,
)
from .source import StudyFile, grammar

DataCheck: TypeAlias = Callable[[Scenario], None]
"""Raises if the data of a scenario cannot be read, or are too few."""


class _Own(Section):
    """The keys of the study itself that an axis may set."""

    faulty: FaultySection | None = None
    verdicts: VerdictsSection | None = None
    question: QuestionSection = QuestionSection()


class AxisCombination:
    """The settings that one value of each axis gives, with their places in the study file."""

    def __init__(
        self, file: StudyFile, points: Sequence[Point], data_check: DataCheck | None
    ) -> None:
        self.points = points
        self.mistakes: list[str] = []
        """The messages on what is wrong with the combination, once `family` has checked it."""
        self._left_out = set(file.left_out)
        """The paths, in the study file, of the refused values that further checks lack."""
        self._file = file
        self._data_check = data_check
        self.labels = {
            axis.name: point.label for axis, point in zip(file.axes, points, strict=True)
        }
        below, above = file.document, ("scenario",)
        self._scenario = Document(
            below.file,
            {"scenario": file.study.name, **deepcopy(dict(file.scenario))},
            {path[1:]: line for path, line in below.lines.items() if path[:1] == above},
            {path[1:]: place for path, place in below.overrides.items() if path[:1] == above},
            sites=dict(below.sites),
        )
        self._own = Document(
            below.file,
            {key: deepcopy(below.tree[key]) for key in OWN_KEYS if key in below.tree},
            dict(below.lines),
            dict(below.overrides),
        )
        for setting in (each for point in points for each in point.settings):
            with self._noting():
                self._set(setting)
        anchor_paths(self._scenario, FILES, file.folder)

    @property
    def documents(self) -> tuple[Document, Document]:
        """The values of the scenario, and those of the study's own keys."""
        return self._scenario, self._own

    def family(self, number: int) -> Family | None:
        """Check the combined settings, and return their family of cells; None after `mistakes`."""
        # Each part is checked alone first, so that no mistake hides one in another part.
        scenario = self._read_scenario()
        own = self._read_own(scenario.hospitals if scenario else ())
        if own is None:
            return None
        question = self._read_question(own.question)
        own = self._read_fault(own)
        if scenario is None or self._lacks("sweep", "fidelity", "faulty"):
            return None

        with self._noting():
            self._check_learns(scenario)
        if question is None:
            if own.faulty is None or own.faulty.count == "theory" or own.question.adversaries:
                return None
            # Any question shows whether the faulty hospitals fit the scenario.
            of = "termination" if self._file.study.fidelity == "protocol" else "containment"
            question = build_question(QuestionSection(of=of), self._file)
        family = None
        with self._noting():
            family = self._build_family(number, scenario, own, question)
        return None if self.mistakes else family

    @contextmanager
    def _noting(self) -> Iterator[None]:
        """Add the lines of a refusal to `mistakes`, and go on."""
        try:
            yield
        except (ScenarioError, FlError) as error:
            self.mistakes += str(error).splitlines()

    def _note(self, problems: Iterable[Problem]) -> None:
        self.mistakes += [str(self._own_fault(*problem)) for problem in problems]

    def _lacks(self, *sections: str) -> bool:
        """Whether a refused value was left out of one of these sections of the study."""
        return any(path[0] in sections for path in self._left_out)

    def _read_scenario(self) -> Scenario | None:
        """Return the scenario, or else the one that the hints on it lead to, if there is one."""
        written = self._scenario.copy()
        try:
            scenario = check(self._scenario)
            self._check_data(scenario)
        except (ScenarioError, FlError) as error:
            self.mistakes += str(error).splitlines()
            return self._repair_scenario(written)
        return None if self._lacks("scenario", "base") else scenario

    def _repair_scenario(self, written: Document) -> Scenario | None:
        """Follow the hints on a scenario; None if the study's faults cannot be checked on that."""
        if written.tree.get("hospitals") == BY_SITE:
            return None  # only its data name the hospitals
        recovery = recover_scenario(written)
        if not recovery.problems or recovery.casts_doubt_on("faults"):
            return None
        lacks_tags = any(path[0] == "tags" for path in recovery.left_out)
        if lacks_tags and find(self._own.tree, ("faulty", "by")):
            return None
        with suppress(ScenarioError, FlError):  # the files that it names may be missing
            self._scenario = recovery.draft
            return check(recovery.draft)
        return None

    def _read_own(self, hospitals: Sequence[str]) -> _Own | None:
        """Check the study's own keys, in which a placement may give hospitals by number."""
        faulty = self._own.tree.get("faulty")
        if isinstance(faulty, dict) and isinstance(listed := faulty.get("placement"), list):
            faulty["placement"] = [select_hospital(each, hospitals) for each in listed]
        recovery = recover(self._own, lambda draft: _Own.model_validate(draft.tree), grammar())
        self.mistakes += recovery.lines
        self._left_out |= recovery.left_out
        return recovery.checked

    def _read_question(self, section: QuestionSection) -> Question | None:
        try:
            return build_question(section, self._file)
        except MisfitError as misfit:
            path, sentence = misfit.args
            is_unknown = section.of not in (None, *MEASURES, *FAILURES)
            reads_axes = sentence.startswith("missing") or "against" in path or "worst_over" in path
            may_follow = self._lacks("question", "fidelity") or (
                reads_axes and self._lacks("sweep")
            )
            if is_unknown or not may_follow:
                self._note([(path, sentence)])
        return None

    def _read_fault(self, own: _Own) -> _Own:
        """Check the study's fault alone, and follow the hints on it."""
        faulty = own.faulty
        if faulty is None or not faulty.fault or ROLES in faulty.fault:
            return own
        if own.question.adversaries or faulty.count == (0,):
            return own  # no hospital gets the fault
        problems, fault = check_form(faulty.fault)
        self._note(problems)
        if fault is None:
            self._left_out.add(("faulty", "fault"))
        return own.model_copy(update={"faulty": faulty.model_copy(update={"fault": fault})})

    def _build_family(
        self, number: int, scenario: Scenario, own: _Own, question: Question
    ) -> Family:
        """Check that valid parts fit together."""
        faulty = own.faulty or (FaultySection() if question.adversaries else None)
        asked = self._file.study.question
        if faulty is None and asked.kind == "threshold" and not asked.adversaries:
            kind = SPLIT if question.of in SAFETY else "silence"
            fault = kind if question.margin_ppm is None else "poison, attack: sign-flip"
            problem = "missing; a threshold is a number of faulty hospitals: give their fault"
            raise self._own_fault(
                ("faulty",), f"{problem}, such as 'faulty.fault: {{kind: {fault}}}'"
            )
        task = self._task(scenario, own, question)
        for path, sentence in _breaks_in_faulty(task, question):
            raise self._own_fault(path, sentence)
        family = Family(
            number,
            self.labels,
            task,
            None,
            question,
            _replications(self._file.study, self.labels),
            names_placement=faulty is not None and faulty.placement is not None,
            has_random_poisoners=self._has_random_poisoners(task, question),
        )
        if faulty is None:
            return family
        if task.chance is not None:
            self._check_chance(faulty, family)
            return family
        if faulty.population is not None:
            needs = (
                "requires 'chance', its faulty share, instead of 'count'; give one, or remove it"
            )
            raise self._own_fault(("faulty", "population"), needs)
        family = replace(family, counts=self._counts(faulty, family))
        self._check_faults(family)
        counts = family.counts or ()
        if question.margin_ppm is not None:
            counts = tuple(sorted({0, *counts}))
        family = give_counts(family, counts, self._file.study)
        is_of_status = question.kind == "threshold" and question.margin_ppm is None
        if is_of_status and not question.breaks_once:
            self._check_decides(family)
        return family

    def _check_learns(self, scenario: Scenario) -> None:
        """Refuse a scenario with features that the fidelity `learning` does not simulate."""
        if self._file.study.fidelity != "learning":
            return
        from tclearn.simulation.coalition.fl_only import unsupported_reason

        if any(each.kind in FULL_RUN_FAULTS for each in scenario.faults):
            return
        more = unsupported_reason(scenario)
        if more is not None:
            raise StudyError(f"{self._scenario.file}: {more}; use the fidelity 'full'")

    def _check_data(self, scenario: Scenario) -> None:
        if self._data_check is None:
            return
        with self._scenario.locating():
            self._data_check(scenario)

    def _set(self, setting: Setting) -> None:
        key, roots = setting.path, (*SCENARIO_KEYS, *OWN_KEYS)
        if find_root(key) not in roots:
            if len(self.mistakes) > ERRORS_MAX:
                self._note([(setting.origin, "unknown key")])  # it is only counted
                return
            advice = advise_on_axis(key, setting.value, roots, grammar())
            is_listed = isinstance(setting.origin[-1], int)
            written = setting.origin[:-1] if is_listed else setting.origin
            self._note([(written, f"unknown key{advice.text}")])
            if advice.repair is None:
                self._left_out.add(written)
                return
            key = dotted(advice.repair.home)

        is_own = find_root(key) in OWN_KEYS
        document = self._own if is_own else self._scenario
        schema = grammar() if is_own else scenario_grammar()
        place = self._file.document.where(setting.origin)
        put(document, key, deepcopy(setting.value), place, schema, author=dotted(setting.origin))
        # The next axis may change a part of this value.
        spell_out(document, schema, only=find_root(key))

    def _task(self, scenario: Scenario, own: _Own, question: Question) -> CellTask:
        study = self._file.study
        section = own.verdicts or VerdictsSection()
        good_ppm, poisoned_ppm = section.good_ppm, section.poisoned_ppm
        if study.calibration is not None:
            good_ppm, poisoned_ppm = _load_acceptance_rates(self._file, study.calibration)
        faulty = own.faulty
        stated = own.verdicts is not None or study.calibration is not None
        count = _replications(study, self.labels)
        most = count if isinstance(count, int) else count.at_most
        code = self._code(scenario, faulty, question)
        task = CellTask(
            fidelity=study.fidelity,
            scenario=scenario,
            seed=study.seed,
            fault=None if faulty is None or question.adversaries else dict(faulty.fault or {}),
            good_ppm=good_ppm,
            poisoned_ppm=poisoned_ppm,
            budget=(question.budget or most) if question.adversaries else 0,
            adversaries=_able(question.adversaries, scenario),
            judged=section.asked if stated else not verdicts_hide_forks(scenario, question.of),
            chance=None
            if faulty is None or faulty.chance_ppm is None
            else RandomFaultModel(faulty.chance_ppm, faulty.population, faulty.by),
            code=code,
            inputs=pin_files(scenario, code),
            spare_timeouts=own.question.spare_timeouts,
            by=None if faulty is None else faulty.by,
            corruption=None if faulty is None else faulty.corruption,
            incentives=None if faulty is None else faulty.incentives,
            scores_rounds=question.of == "test_best",
        )
        task = replace(task, placement=self._choose_placement(task, faulty, question))
        is_targeted = task.placement == "targeted"
        return replace(task, attacks_termination=is_targeted and question.of == "termination")

    def _choose_placement(
        self, task: CellTask, faulty: FaultySection | None, question: Question
    ) -> Placement:
        """The written placement; otherwise the most harmful hospitals, if a threshold is asked."""
        if faulty is not None and faulty.placement is not None:
            return faulty.placement
        if question.kind != "threshold" or task.finds_own_hospitals:
            return "last"
        # The study's own `last` outlives an axis that replaces its section, as in every release.
        if (self._file.study.faulty or FaultySection()).placement == "last":
            return "last"
        return "largest" if self._poisons(task) else "targeted"

    def _poisons(self, task: CellTask) -> bool:
        """Whether the faulty hospitals poison a model that is really trained."""
        kinds = [fault.get("kind") for fault in self._list_faults(task.fault or {})]
        return "poison" in kinds and task.fidelity != "protocol"

    def _has_random_poisoners(self, task: CellTask, question: Question) -> bool:
        """Whether each seed draws anew how much of the data the tested poisoners have."""
        scenario = task.scenario
        if not self._poisons(task):
            # The scenario's own poisoners are in the control of a margin too.
            has_own = any(fault.kind == "poison" for fault in scenario.faults)
            return has_own and question.margin_ppm is None and draws_sizes(scenario)
        if draws_sizes(scenario):
            return task.placement != "largest"
        are_unequal = scenario.data.partition == "by-site" or len(set(map(len, task.groups))) > 1
        return are_unequal and (task.placement == "random" or task.chance is not None)

    def _code(
        self, scenario: Scenario, faulty: FaultySection | None, question: Question
    ) -> Mapping[str, bytes]:
        """Read the users' Python files that the family's cells need, by their paths."""
        faults = self._list_faults({} if faulty is None else faulty.fault or {})
        attacks = [str(f[key]) for f in faults for key in ("attack", "kind", "file") if key in f]
        try:
            return {
                **read_plugin_sources(scenario),
                **read_sources([*attacks, *question.adversaries]),
            }
        except MisfitError as misfit:
            path, sentence = misfit.args
            raise StudyError(f"{self._scenario.where(path)}: {sentence}") from None

    def _list_faults(self, fault: Mapping[str, object]) -> list[Mapping[str, object]]:
        """The faults of all roles in `faulty.fault`, or that one fault."""
        if ROLES not in fault:
            return [fault]
        path: YamlPath = ("faulty", "fault", ROLES)
        if self._file.study.fidelity == "protocol":
            raise self._own_fault(path, "needs 'fidelity: learning' or 'full'")
        roles = fault[ROLES]
        if (
            len(fault) > 1
            or not _is_list_of(roles, list)
            or not all(_is_list_of(each, dict) for each in roles)
        ):
            raise self._own_fault(path, "expected a list of faults for each role, and no other key")
        return [each for role in roles for each in role]

    def _counts(self, section: FaultySection, family: Family) -> tuple[int, ...]:
        hospitals = family.size
        match section.count:
            case "all":
                return tuple(range(hospitals))
            case "theory":
                return self._around_theory(family)
            case CountRange(first=first, last=last, step=step):
                counts = tuple(range(first, last + 1, step))
            case tuple() as counts:
                pass
        path: YamlPath = ("faulty", "count")
        if not counts:
            raise self._own_fault(path, "expected 'to' to be at least 'from'")
        if len(set(counts)) < len(counts):
            raise self._own_fault(path, "a number is listed twice")
        if max(counts) > hospitals:
            everybody = f"{hospitals} {'groups' if section.by else 'hospitals'}"
            raise self._own_fault(path, f"expected at most all {everybody}, found {max(counts)}")
        return tuple(sorted(counts))

    def _check_chance(self, section: FaultySection, family: Family) -> None:
        """Check the settings that draw faulty hospitals at random, and the fault that they get."""
        path: YamlPath = ("faulty",)
        scenario = family.task.scenario
        if section.count != "all":
            raise self._own_fault((*path, "count"), "cannot be combined with 'chance'; remove one")
        if family.question.kind == "threshold":
            wanted = "a threshold is a number of faulty hospitals; give 'count', or ask for a rate"
            raise self._own_fault((*path, "chance"), wanted)
        size = section.population
        if size is not None and section.by is not None:
            raise self._own_fault((*path, "population"), "is drawn one by one; remove it or 'by'")
        if size is not None and size < len(scenario.hospitals):
            problem = f"at least {len(scenario.hospitals)}, the hospitals, found {size}"
            raise self._own_fault((*path, "population"), f"expected {problem}")
        self._check_faults(replace(family, counts=(1,)))

    def _around_theory(self, family: Family) -> tuple[int, ...]:
        """The numbers of faulty hospitals to try: 0, and those around theory's threshold."""
        located = family_theory(replace(family, counts=tuple(range(family.size))))
        if located is None:
            wanted = "expected numbers: theory has no prediction for this question"
            raise self._own_fault(("faulty", "count"), wanted)
        counts = {0, *(each for each in (located.held, located.broken) if each is not None)}
        return tuple(sorted(counts))

    def _check_faults(self, family: Family) -> None:
        """Check the cells with the fewest and the most faulty hospitals."""
        path: YamlPath = ("faulty", "fault")
        fault = family.task.fault
        if fault is None:
            return  # a portfolio knows what it does
        if not fault:
            wanted = "missing; give the fault of each faulty hospital, such as '{kind: silence}'"
            raise self._own_fault(path, wanted)
        for key in FILLED:
            if any(key in each for each in self._list_faults(fault)):
                raise self._own_fault((*path, key), FILLED_ADVICE)
        if family.task.finds_own_hospitals and family.task.placement not in ("last", "targeted"):
            where: YamlPath = ("faulty", "placement")
            raise self._own_fault(
                where,
                "a split finds its own hospitals, the most harmful ones; remove it, or set it on "
                "an axis beside the other faults only. 'faulty.chance' draws liars at random",
            )
        for count in sorted({min(family.counts or ()), max(family.counts or ())} - {0}):
            self._check_beside_own(fault, family, count)
            try:
                self._check_trial(family, count)
            except (SimulationError, StudyError) as error:
                raise self._own_fault(path, str(error)) from None

    def _check_beside_own(self, fault: Mapping[str, Any], family: Family, count: int) -> None:
        """Check the scenario in which some hospitals have the study's fault."""
        scenario, placement = family.task.scenario, family.task.placement
        named = placement if isinstance(placement, tuple) else ()
        tree = deepcopy(self._scenario.tree)
        own: Any = tree.get("faults", [])
        try:
            unfit = find_unfit_for(fault, scenario)
            hospitals = place_faulty(len(scenario.hospitals), scenario, named, unfit=unfit)
            added = fill_fault(fault, hospitals[:count])
            own = list(compress(own, list_kept(scenario, parse_faults(added))))
        except ValidationError:
            # The fault is malformed, which the check of the scenario reports with its place.
            added = fill_fault(fault, scenario.hospitals)
        try:
            Scenario.model_validate({**tree, "faults": [*own, *added]})
        except ValidationError as error:
            raise StudyError(self._report_fault(error, len(own))) from None

    def _check_trial(self, family: Family, count: int) -> None:
        task = family.cell(count).task
        if task.placement == "largest":
            # Any hospitals show whether the fault fits, so the data need not be divided yet.
            task = replace(task, placement="last")
        scenario = build_scenario(task, replication_seed(task.seed, 0))
        self._check_learns(scenario)
        if task.fidelity == "protocol":
            from tclearn.simulation.consensus_only.trial import build_trial

            build_trial(scenario)

    def _report_fault(self, error: ValidationError, own_count: int) -> str:
        """Describe the errors in the faults that the study fills in, without repeating any."""
        lines: dict[str, None] = {}
        for path, sentence in describe_errors(error, scenario_grammar()):
            match path:
                case ("faults", int(index), *below) if index >= own_count:
                    where: YamlPath = ("faulty", "fault", *below)
                    lines[f"{self._own.place(where)}: {dotted(where)}: {sentence}"] = None
                case _:
                    lines[f"{self._scenario.where(path)}: {sentence}"] = None
        return "\n".join(lines)

    def _check_decides(self, family: Family) -> None:
        """Check that the family has enough replications to decide a probe of its threshold."""
        seed_counts = [cell.replications for cell in family.cells()]
        wanted = min((count for count in seed_counts if isinstance(count, int)), default=None)
        if wanted is None:
            return
        least = fewest(family.question.level, family.error)
        if wanted < least:
            document = self._file.document
            raise StudyError(
                f"{document.place(('replications',))}: replications: expected at least {least}, "
                f"without which no probe of a threshold is decided with a confidence of "
                f"{percent_of_one(family.question.confidence)}, found {wanted}"
            )

    def _own_fault(self, path: YamlPath, sentence: str) -> ScenarioError:
        return StudyError(f"{self._own.place(path)}: {dotted(path)}: {sentence}")


def _is_list_of(value: object, kind: type) -> TypeGuard[list[Any]]:
    """Whether a value is a list of one or more items of a type."""
    return isinstance(value, list) and bool(value) and all(isinstance(each, kind) for each in value)


def _able(adversaries: tuple[str, ...], scenario: Scenario) -> tuple[str, ...]:
    """Keep the adversaries that suit a coalition; `exploration` needs a small one."""
    # A search would fork the ledger with the votes of hospitals that are down.
    heeding = tuple(each for each in adversaries if each not in SEARCHES)
    if heeding and find_unusable(scenario):
        return heeding
    small = len(scenario.hospitals) <= HOSPITALS_MAX
    return tuple(each for each in adversaries if small or each != "exploration")


def give_counts(family: Family, counts: tuple[int, ...], study: Study) -> Family:
    """Give a family its numbers of faulty hospitals, each with its own replications."""
    wanted = {count: _replications(study, {**family.axes, FAULTY_AXIS: count}) for count in counts}
    others = {count: own for count, own in wanted.items() if own != family.replications}
    return replace(family, counts=counts, replications_by_count=others)


def _replications(study: Study, labels: Mapping[str, Label]) -> Replications:
    """The replications at a point: by the last match in `replications_where`, or the default."""
    for each in reversed(study.replications_where):
        if matches(labels, each.where):
            return each.count
    return study.replications


def _load_acceptance_rates(study: StudyFile, file: str) -> tuple[int, int]:
    from ..calibration.result import load_calibration

    try:
        calibration = load_calibration(FilePath(file))
    except StudyError as error:
        path: YamlPath = ("calibration",)
        raise StudyError(f"{study.document.place(path)}: calibration: {error}") from None
    return calibration.good_ppm, calibration.poisoned_ppm


def _breaks_in_faulty(task: CellTask, question: Question) -> Iterator[Problem]:
    """Yield what is wrong with named hospitals, groups, corruption and incentives."""
    if isinstance(task.placement, tuple):
        hospitals = frozenset(task.scenario.hospitals)
        for index, name in enumerate(task.placement):
            yield from unknown_hospital(("faulty", "placement", index), name, hospitals)
    tags = task.scenario.tags
    if task.by is not None and task.by not in tags:
        advice = suggest_known(task.by, tags) if tags else "there are no 'tags'"
        yield ("faulty", "by"), f"no hospital has such a tag; {advice}"
    if question.of in PRICED and task.incentives is None:
        yield ("question", "of"), "needs 'faulty.incentives', such as '{gain: 1000, bribe: 50}'"
    for key in ("by", "corruption", "incentives"):
        if task.adversaries and getattr(task, key) is not None:
            yield ("faulty", key), "does not apply to 'adversaries'; name a 'fault' instead"
    if task.incentives is not None and task.fidelity != "protocol":
        yield ("faulty", "incentives"), "needs the fidelity 'protocol'"
    is_split = (task.fault or {}).get("kind") == SPLIT
    if task.corruption is not None and (not is_split or task.by or task.chance):
        yield ("faulty", "corruption"), "needs 'fault: {kind: split}', without 'by' and 'chance'"
