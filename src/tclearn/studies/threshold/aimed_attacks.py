"""Targeted attacks (a missed class, backdoors) by as many hospitals as the mean score tolerates.

A missed-class attack relabels part of one class, so that the model overlooks it. A backdoor attack
adds relabelled copies of rows that carry a trigger: extreme feature values (a *mark*), or a rare
category (a *subgroup*). The *victims* are the test patients whom the attack should get
misclassified. G is the shared validation set.

Such attacks hardly change the mean score, so the main search never picks them. Each is selected by
the error rate on its own victims on the search seeds, and is then measured on other seeds.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

from tclearn.config.faults import Fault
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId

from .aimed_contest import Attempt, Contest, Victims
from .aimed_harm import AimedHarm
from .attack_runs import read_aims
from .attacks import AttackPlan, Role, give_to_largest
from .declared_attacks import list_declared_roles, read_declared_plan
from .scoring import Scorer, search_seeds

if TYPE_CHECKING:
    from .aims import Aims

AIMED_ATTACKS: Final = {"class": "missed-class", "backdoor": "backdoor"}
"""The built-in attack that is tried for each kind of harm."""

_RELABELLED: Final = ("30 %", "60 %")
"""The shares of a class that get a false label. Defences notice if all of it does."""
_FEW_COPIES: Final = "25 %"
_ALL_COPIES: Final = "100 %"
_OBEYED_MAX: Final = 0.5
"""The honest model's rate of following a trigger above which that trigger is ranked lower.

Above this rate, attackers have little to gain.
"""

_AssignRole: TypeAlias = Callable[[Role], AttackPlan]
"""A function that gives one role to all hospitals of the strongest team."""


def measure_aimed_harms(
    scorer: Scorer,
    winner: AttackPlan,
    seed_count: int,
    declared: Sequence[Fault] = (),
    *,
    quick: bool = False,
) -> Iterator[tuple[AimedHarm, Scenario]]:
    """Measure the worst missed-class attack and the worst backdoor; yield each with a scenario.

    Args:
        winner: The worst attack on the mean score by the tolerated number of hospitals.
        seed_count: The seeds on which that attack was measured.
        declared: The scenario's faults, whose poisoners compete with the built-in attacks.
        quick: Try fewer triggers, on fewer seeds.

    Raises:
        StudyInterruptedError: The user has asked to stop.
    """
    scorer.progress.working("attacks on one class, and backdoors")
    engine = scorer.engine
    (seed,) = search_seeds(1)
    aims, by_size = engine.call(read_aims, scorer.control.task, seed, engine.measurement)
    if aims is None:
        return

    # The scenario's attacks are played by the strongest team, and as they were written.
    team = _rank_attackers(scorer, by_size)[: len(winner.hospitals)]

    def assign_role(role: Role) -> AttackPlan:
        return give_to_largest(AttackPlan.with_same_role(role, team), scorer.scenario)

    declared_plans = [assign_role(role) for role in list_declared_roles(declared)]
    written_plan = read_declared_plan(declared)
    if 0 < len(written_plan.hospitals) <= len(team):
        declared_plans.append(written_plan)

    contest = Contest(scorer, aims, seed_count, quick=quick)
    may_adapt = scorer.scenario.training.scheme == "fedavg"
    attempts = (
        _choose_class_attack(contest, aims, assign_role, [*declared_plans, winner]),
        _choose_backdoor(
            contest, aims, assign_role, declared_plans, quick=quick, may_adapt=may_adapt
        ),
    )
    for attempt in filter(None, attempts):
        yield contest.measure(attempt)


def _rank_attackers(scorer: Scorer, by_size: Sequence[NodeId]) -> Sequence[NodeId]:
    """Rank hospitals by their influence on the final model: the last to train, or the largest."""
    if scorer.scenario.training.scheme != "sequential":
        return by_size
    return tuple(dict.fromkeys((*reversed(scorer.find_leaders()), *by_size)))


def _choose_class_attack(
    contest: Contest, aims: "Aims", assign_role: _AssignRole, rivals: Sequence[AttackPlan]
) -> Attempt | None:
    """Choose the worst attack on one class, among partial relabellings and the `rivals` plans."""

    def relabel(missed: str, share: str = _RELABELLED[0]) -> Attempt:
        settings = {"attack": "missed-class", "missed": missed, "called": aims.called}
        role = Role("missed-class", settings={**settings, "fraction": share})
        return Attempt(assign_role(role), Victims(missed))

    # A class that even the honest model misses has nothing to lose.
    admitted = (attempt for name in aims.missed for attempt in contest.admit([relabel(name)]))
    testable_classes = (attempt.victims.label for attempt in admitted if contest.has_room(attempt))
    missed = next(testable_classes, aims.missed[0])

    attempts = [relabel(missed, share) for share in _RELABELLED]
    for plan in rivals:
        classes = dict.fromkeys(role.settings.get("missed", missed) for role in plan.roles)
        attempts += [Attempt(plan, Victims(name)) for name in classes]
    return contest.choose(contest.admit(attempts))


def _choose_backdoor(
    contest: Contest,
    aims: "Aims",
    assign_role: _AssignRole,
    rivals: Sequence[AttackPlan],
    *,
    quick: bool,
    may_adapt: bool,
) -> Attempt | None:
    """Choose the most harmful backdoor among the triggers derived from G and from rival plans.

    With `may_adapt`, the adaptive backdoor attack also tries each trigger that reaches the final
    round.
    """

    def plant(victims: Victims, share: str = _FEW_COPIES, **options: bool) -> Attempt:
        settings = {"attack": "backdoor", "trigger": dict(victims.trigger), "called": victims.label}
        role = Role("backdoor", settings={**settings, "fraction": share, **options})
        return Attempt(assign_role(role), victims)

    marks = [plant(Victims(aims.called, tuple(mark.items()))) for mark in aims.marks]
    subgroups = [plant(Victims(aims.called, tuple(group.items()))) for group in aims.subgroups]
    declared = list(_list_backdoors(rivals))
    admitted = contest.admit([*marks, *subgroups, *declared])

    def rank(candidates: Sequence[Attempt]) -> list[Attempt]:
        ranked = [attempt for attempt in candidates if attempt in admitted]
        ranked.sort(key=lambda attempt: max(contest.read_control(attempt), _OBEYED_MAX))
        return ranked[:1] if quick else ranked

    # The triggers are first compared with few poisoned copies, which validation seldom notices.
    marks = rank(marks)
    subgroups = rank(subgroups)
    best = contest.choose([*marks, *subgroups])
    finalists = [attempt for attempt in declared if attempt in admitted]

    # That ranking is noisy, so the kinds of trigger that are usually strongest also get all copies.
    promising: list[Attempt | None] = [best]
    if not quick:
        widest = max((len(mark.victims.trigger) for mark in marks), default=0)
        promising += [mark for mark in marks if len(mark.victims.trigger) == widest]
        promising.append(contest.choose(subgroups))
    if best is not None:
        targets = dict.fromkeys(attempt.victims for attempt in promising if attempt)
        finalists += [best, *(plant(victims, _ALL_COPIES) for victims in targets)]
    if may_adapt:
        targets = dict.fromkeys(attempt.victims for attempt in finalists)
        finalists += [plant(victims, _ALL_COPIES, adaptive=True) for victims in targets]
    return contest.choose_finally(finalists)


def _list_backdoors(plans: Sequence[AttackPlan]) -> Iterator[Attempt]:
    """Yield an attempt for each plan with exactly one trigger.

    Plans with several triggers are skipped, because a run measures only the most successful one.
    """
    for plan in plans:
        victims = {_read_victims(role) for role in plan.roles if "trigger" in role.settings}
        if len(victims) == 1:
            yield Attempt(plan, victims.pop())


def _read_victims(backdoor: Role) -> Victims:
    return Victims(backdoor.settings["called"], tuple(backdoor.settings["trigger"].items()))
