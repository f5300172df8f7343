"""The five thresholds of a scenario, their evidence, and what may raise them.

Intervals come in two kinds. Fields that end in `_here` hold *on these patients*: they cover only
the variation between seeds. The others also allow *for other patients*, that is, for a different
sample of test patients.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from enum import Enum, auto
from pathlib import Path
from typing import Any, Final, Literal, Self, TypeAlias

from tclearn.config.capture import CaptureRisks
from tclearn.config.scenario import Scenario

from ..estimation.sides import compare
from .aimed_harm import AimedHarm, NoBackdoor

FAILURES: Final = {
    "model": "the score drops too far",
    "halt": "the ledger halts",
    "reject": "good models are rejected",
    "accept": "a bad model is accepted",
    "fork": "the ledger forks",
}
"""The ways to fail, by name."""

_Ends: TypeAlias = tuple[float | None, float | None]

MechanismKind: TypeAlias = Literal["blocked", "poisoned", "both", "neither"]

Extent: TypeAlias = Literal["complete", "quick", "stopped"]
"""Whether a measurement made all its runs, had a small budget, or has not reached its end."""


class Certainty(Enum):
    """How far the numbers of a threshold can be relied on. The first state that applies counts."""

    UNMEASURED = auto()
    """The threshold has no number, like that of the model without a test set."""
    CONTRADICTED = auto()
    """The number is invalid, because an encrypted run disagreed with the runs in plaintext."""
    MARGIN_TOO_WIDE = auto()
    """The number is invalid, because even a constant prediction is within the margin."""
    UNTESTED = auto()
    """The threshold is limited by a number of attackers of whom one never acted."""
    OPEN = auto()
    """More runs or attacks may change the threshold."""
    LOWER_BOUND = auto()
    """The tolerated number is decided, and more attackers may be tolerated too."""
    DECIDED = auto()
    """Enough runs have decided the threshold, or a few runs have given the number that theory
    predicts."""

    @property
    def has_number(self) -> bool:
        """Whether the tolerated number means anything."""
        return self not in (Certainty.UNMEASURED, Certainty.CONTRADICTED, Certainty.MARGIN_TOO_WIDE)

    @property
    def is_settled(self) -> bool:
        """Whether the tolerated number can be stated as a fact."""
        return self in (Certainty.LOWER_BOUND, Certainty.DECIDED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Tolerance:
    """The threshold of one kind of failure, which is one row of the result."""

    tolerated: int | None
    """The most attackers with which the failure did not occur; None if it occurs without any."""
    breaks: int | None
    """The fewest attackers that caused the failure; None if no number that was tried sufficed."""
    theory: int | None = None
    """The fewest attackers that cause the failure in theory; None without a theory, or if no number
    does."""
    agrees: bool | None = None
    """Whether measurement and theory agree; None without a theory."""
    hospitals: tuple[str, ...] = ()
    """The hospitals that caused the failure."""
    attack: str | None = None
    """The attack that caused the failure; for a plan with several attacks, that of the first
    hospital."""
    decided: bool = True
    """Whether the runs sufficed to tell, at each searched number, whether the failure occurs."""
    provisional: bool = False
    """Whether more runs may still change the threshold."""
    note: str = ""
    """A caveat about this threshold, shown to the user."""
    members: str = ""
    """The membership with the least threshold; empty if all are members throughout."""
    case: str | None = None
    """For a halt by attackers, the id of the run for ``tclearn explore --termination --case``."""
    untested: int | None = None
    """The smallest number of attackers that did not break the model but was not really tested,
    because one of them never acted."""
    tolerated_here: tuple[int, int] | None = None
    """For the model, the range of `tolerated` that the confidence intervals on the measured
    patients allow, among the numbers up to `breaks`."""
    member_count: int | None = None
    """The size of the membership that `members` names."""
    margin_too_wide: bool = False
    """Whether the model's `tolerated` says nothing: a constant prediction is within the margin."""
    contradicted: bool = False
    """Whether an encrypted run gave the model another score than the runs in plaintext."""
    stranded: tuple[str, ...] = ()
    """For a halt, the honest hospitals that decide nothing while others go on."""
    stops_all: int | None = None
    """For a halt, the fewest silent hospitals that stop all others; None if no number does."""
    assumes_unanimity: bool = False
    """Whether the threshold holds only if all honest hospitals give the same verdict."""
    scenario_file: str | None = None
    """The scenario in which ``tclearn run`` shows the failure, relative to the result's folder."""
    seed: int | None = None
    """The seed of `scenario_file` or, without one, of a consensus-only run that failed."""
    attackers: int | None = None
    """For the model, the only number of attackers that was tried, with ``--attackers``. Each of
    `tolerated` and `breaks` is then this number or None, and says nothing about other numbers."""

    @property
    def certainty(self) -> Certainty:
        """The single state that summarises the stored flags; reports read it instead of them."""
        equals_theory = self.theory is not None and self.breaks == self.theory
        least, most = self.tolerated_here or (0, 0)
        applies = {
            Certainty.UNMEASURED: {self.tolerated, self.breaks, self.attackers} == {None},
            Certainty.CONTRADICTED: self.contradicted,
            Certainty.MARGIN_TOO_WIDE: self.margin_too_wide,
            Certainty.UNTESTED: self.untested is not None,
            Certainty.OPEN: not self.decided or (self.provisional and not equals_theory),
            Certainty.LOWER_BOUND: least < most,
            Certainty.DECIDED: True,
        }
        return next(state for state in Certainty if applies[state])

    @property
    def may_tolerate_break(self) -> bool:
        """Whether the runs leave open that `breaks` attackers are tolerated after all."""
        if self.attackers is not None:
            return self.breaks is not None and not self.decided
        return self.breaks in (self.tolerated_here or ())

    @property
    def breaks_at_once(self) -> bool:
        """Whether the first number that was tried caused the failure, so no attack can lower it."""
        return self.breaks == (self.attackers or 1)

    def with_note(self, note: str) -> Self:
        """Return a copy whose note also states the limit `note`, unless that is empty."""
        return replace(self, note="; ".join(filter(None, (self.note, note))))


UNMEASURED: Final = Tolerance(tolerated=None, breaks=None, decided=False, provisional=True)
"""A row without numbers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupDrop:
    """The drop in score that an attack causes for one site or class of the test set."""

    name: str
    value: float
    """The mean drop of the site's score or of the class's recall, as a fraction."""
    low: float | None
    """The lower end of the drop's 95 % interval over seeds; None unless the seeds differ."""
    high: float | None
    patients: int | None = None
    """The mean number of a site's patients in T."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldOutSet:
    """The origin and size of the test set T."""

    origin: str
    """`split` anew by each seed, `given` by the data, or `generated` for each seed."""
    patients: int
    other_patients: int
    """The number of patients outside T."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Mechanism:
    """Counts that show whether an attack blocked training or got poison accepted.

    The numbers are totals over the runs in which the attack's drop was measured.
    """

    kind: MechanismKind
    """Whether the attackers `blocked` rounds, got poison accepted (`poisoned`), or did `both`. With
    `neither`, any harm comes from updates that are left out: their data are missing, and they may
    have shifted a median."""
    rounds: int
    accepted: int
    """The rounds in which a model was accepted."""
    accepted_poisoned: int
    """The rounds in which the accepted model contains a poisoned update."""
    accepted_without_attackers: int
    """The rounds in which a model was accepted, in the runs of the same seeds without attackers."""
    untrained_runs: int
    """The runs that accepted no model, and so have the score of the initial one."""
    captured_scorers: int | None = None
    """The rounds in which attackers signed at least half of the score sheets. This and the next two
    are None if they were not recorded."""
    blocking_voters: int | None = None
    """The rounds in which attackers held enough seats of a voting committee to block a model."""
    captured_voters: int | None = None
    """The rounds in which attackers held a whole quorum of a voting committee."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScoreDrop:
    """The drop in test score under the worst attack by some number of hospitals.

    It is measured on other seeds than those that chose the attack.
    """

    attack: str
    hospitals: tuple[str, ...]
    value: float
    """The mean drop of the score on T, as a fraction."""
    low: float | None
    """The lower end of the drop's 95 % interval that allows for other patients; None if the seeds
    give none."""
    high: float | None
    decided: bool
    """Whether the seeds tell on which side of the margin the drop lies on these patients. In
    results stored up to release 0.6.0, this covers other patients too."""
    low_here: float | None = None
    """The lower end of the drop's 95 % interval on these patients; None if the seeds give none, or
    for generated patients."""
    high_here: float | None = None
    runs_over_margin: int | None = None
    """The number of seeds whose own drop exceeds the margin; None if the stored result did not
    record it."""
    untested: bool = False
    """Whether the drop is within the margin only thanks to runs in which an attacker never
    acted."""
    worst_class: GroupDrop | None = None
    """The class that lost most; None if no class lost as much as the whole."""
    worst_site: GroupDrop | None = None
    """The site that lost most; None if T has no sites."""
    faults: tuple[Mapping[str, Any], ...] = ()
    """The attack, as the `faults` of a scenario."""
    quarantined_honest: int = 0
    """The runs under `quarantine_faults` in which an honest hospital was quarantined."""
    quarantine_faults: tuple[Mapping[str, Any], ...] = ()
    """The plan of as many attackers that most often caused such a quarantine, if any did."""
    plans: int = 0
    """The number of plans among which the attack was chosen."""
    searched: bool = True
    """False if these attackers only played the best plans of other numbers, because they break
    the ledger or lie between two numbers that were searched."""
    seeds: int | None = None
    """The number of runs behind the drop; None if it was not recorded, and then `ModelScores.seeds`
    applies."""
    by_size: bool = False
    """Whether the largest hospitals of each seed attacked. `hospitals` and `faults` then name the
    largest under the scenario's own seed."""
    mechanism: Mechanism | None = None
    """Whether the attackers blocked training or got poison accepted; None if it was not
    recorded."""

    @property
    def first_interval(self) -> _Ends:
        """The interval to report: for the measured patients, or else allowing for other ones."""
        return choose_first_interval((self.low_here, self.high_here), (self.low, self.high))


def choose_first_interval(here: _Ends, for_others: _Ends) -> _Ends:
    """Return the interval for the measured patients, or else the one that allows for others."""
    return for_others if here[0] is None else here


@dataclass(frozen=True, slots=True, kw_only=True)
class Delay:
    """The harm of silent leaders in a longer run, with extra rounds for those that they waste."""

    wasted_rounds: int
    """The rounds of the scenario that are led by the hospitals who broke the model."""
    attackers: int
    """The number of silent hospitals in the longer run: at least what the ledger tolerates."""
    rounds: int
    """The rounds of the longer run. Whichever hospitals are silent, the honest ones lead at least
    as many as the scenario has in all."""
    value: float
    """The mean score on T of the honest scenario minus that of the longer run, as a fraction."""
    low: float | None
    """The lower end of the 95 % interval of `value`, chosen as in `ScoreDrop.first_interval`."""
    high: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelScores:
    """The mean scores on the test set T behind the model's threshold, as fractions."""

    margin: float
    """The tolerated drop."""
    seeds: int
    """The number of runs behind `honest`, which is the most behind any drop; 0 if the measurement
    was stopped before any."""
    honest: float | None
    """The mean score without attackers."""
    attacked: Mapping[str, Mapping[int, float]]
    """The mean scores under the attacks of `drops`, by attack and number of attackers."""
    drops: tuple[ScoreDrop, ...] = ()
    """The drop with one attacker, with two, and so on, perhaps beyond the threshold; empty if none
    was recorded. With ``--attackers``, only the drop with that number."""
    tried: tuple[str, ...] = ()
    """The attacks among which the worst were chosen."""
    tried_alone: tuple[str, ...] = ()
    """The hospitals that attacked alone."""
    test_set: HeldOutSet | None = None
    """The test set T of the first seed; None if it was not recorded."""
    quarantined_honest: int = 0
    """The runs without attackers in which a hospital was quarantined."""
    not_tried: tuple[str, ...] = ()
    """The kinds of attack that the search leaves out."""
    confirmed: bool | None = None
    """If the runs left out encryption, whether a full run under the last poison of `drops`, or
    without any, has given the same score."""
    metric: str | None = None
    """The name of the score, such as `accuracy`; None if it was not recorded."""
    constant: float | None = None
    """The mean score of a prediction that sees no feature; None if it has none."""
    aimed: tuple[AimedHarm, ...] = ()
    """The harms of the targeted attacks, on one class and by a backdoor; empty if none was
    recorded."""
    no_backdoor: NoBackdoor | None = None
    """The reason why `aimed` has no backdoor; None if it has one, if the measurement was stopped
    before, or if no reason was recorded."""
    global_patients: int | None = None
    """The patients of the shared validation set G in the first seed."""
    poison_at_limit: ScoreDrop | None = None
    """If silence breaks the model, the harm of the worst poison by as many attackers as the ledger
    tolerates."""
    delay: Delay | None = None
    """If silent leaders break the model, the harm that they still do in a longer run."""

    def find_drop(self, count: int | None) -> ScoreDrop | None:
        """Return the drop with `count` attackers; None if it was not measured."""
        return next((drop for drop in self.drops if len(drop.hospitals) == count), None)


@dataclass(frozen=True, slots=True, kw_only=True)
class VoteShare:
    """The share of models that are wrongly lost or adopted with some number of attackers."""

    liars: int
    count: int
    """The honest models that were lost, or the poisoned ones that were adopted, in all runs."""
    models: int
    """All honest models of these runs, or all poisoned ones."""
    share: float | None
    """`count` divided by `models`; None without such models."""
    low: float
    """The lower end of the share's 95 % interval on these patients."""
    high: float
    score: float | None
    """The mean score on T, as a fraction; None without T."""
    faults: tuple[Mapping[str, Any], ...]
    """The attackers, as the `faults` of a scenario."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RealVotes:
    """The outcomes of votes on the scenario's data, where honest hospitals may disagree."""

    seeds: int
    """The runs behind each share."""
    lost: tuple[VoteShare, ...]
    """The honest models that are lost if the attackers reject every model."""
    adopted: tuple[VoteShare, ...]
    """The poisoned models that are adopted if the attackers flip labels and accept every model."""
    adopted_worst: tuple[VoteShare, ...]
    """The poisoned models that are adopted under the attacks of the row `model`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DefenceTrial:
    """The chosen defence against the hospitals that broke the model; scores are fractions."""

    tried: tuple[str, ...]
    """The purposes of all defences that fit the scenario."""
    best: str
    settings: tuple[str, ...]
    """The values of ``--set`` that enable the chosen defence."""
    attack: str
    """The worst attack on the chosen defence: the one that broke the model, or an adaptive one."""
    before: float
    """The mean score on T of the attacked model without the defence."""
    after: float
    """The mean score on T with the defence, under `attack`."""
    low: float | None
    """The lower end of the 95 % interval of the gain; None as in `ScoreDrop`."""
    high: float | None

    @property
    def helps(self) -> bool:
        """Whether the whole interval of the gain is above zero."""
        return compare(self.after - self.before, self.low, self.high, 0) == "above"


@dataclass(frozen=True, slots=True, kw_only=True)
class QuorumChange:
    """Settings that raise the least threshold of the ledger."""

    purpose: str
    settings: tuple[str, ...]
    """The values of ``--set``."""
    breaks: int
    """The fewest hospitals that cause any ledger failure with these settings, in theory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ForkRun:
    """The stored full run in which a smallest splitting set tries to fork the ledger."""

    path: Path
    forked: bool
    """Whether honest hospitals appended different blocks."""
    culprits: tuple[str, ...]
    """The hospitals that the run's audit convicts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ToleranceFacts:
    """The result of `tclearn threshold`, as stored in ``threshold.json``."""

    scenario: str
    seed: int
    hospitals: int
    thresholds: Mapping[str, Tolerance]
    """The threshold of each failure, by its name in `FAILURES`."""
    scores: ModelScores | None
    fork_run: ForkRun | None
    advice: str
    """The setting to try next; empty if nothing broke."""
    votes: RealVotes | None = None
    """The outcomes of real votes on the scenario's data; None if they were not measured."""
    defence: DefenceTrial | None = None
    capture: CaptureRisks | None = None
    revealing_colluders: int | None = None
    """With masked updates, the fewest members that can reveal one together, in theory."""
    sites: Mapping[str, str] | None = None
    """By hospital, the name of its site in the data, unless all sites are named like them."""
    notes: tuple[str, ...] = ()
    """Warnings about settings of the scenario that had no effect or were dropped."""
    extent: Extent = "complete"
    quick: bool = False
    """Whether the measurement had the small budget of ``--quick``, even if it was then stopped."""


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class FaultTolerance:
    """How many attackers a scenario tolerates."""

    scenario: Scenario
    """The scenario whose thresholds were measured."""
    path: Path
    """The folder with the studies and the run."""
    thresholds: Mapping[str, Tolerance] = field(default_factory=dict)
    """The thresholds that were measured so far, by their names in `FAILURES`."""
    scores: ModelScores | None = None
    """The mean test scores behind the model's threshold; None if they were not measured."""
    votes: RealVotes | None = None
    """The outcomes of real votes on the scenario's data; None if they were not measured."""
    fork_run: ForkRun | None = None
    """The full run in which the fewest attackers try to fork the ledger; None if none was made."""
    defence: DefenceTrial | None = None
    """The recommended defence; only if the model breaks before the ledger, and any defence fits the
    scenario."""
    quorum_change: QuorumChange | None = None
    """The quorum settings that raise the threshold; only searched for if the ledger is the weakest
    point."""
    capture: CaptureRisks | None = None
    """With `protocol.voters`, the chances that attackers capture a committee by lot, which
    elections and stake can change. The ledger's rows then count attackers in one committee."""
    revealing_colluders: int | None = None
    """With masked updates, the fewest members that can reveal one together, in theory."""
    sites: Mapping[str, str] | None = None
    """By hospital, the name of its site in the data, unless all sites are named like them."""
    notes: tuple[str, ...] = ()
    """Warnings about settings that had no effect or were dropped, and about optional steps that
    could not run."""
    extent: Extent = "complete"
    """`complete`, or why runs are missing: `quick` or `stopped`."""
    quick: bool = False
    """Whether the measurement had the small budget of ``--quick``, even if it was then stopped."""

    @property
    def weakest(self) -> tuple[str, ...]:
        """The failures that the fewest hospitals cause.

        With ``--attackers``, the model counts only at that number, so it may be weaker than these.
        """
        breaks = {name: value.breaks for name, value in self.thresholds.items()}
        fewest = min((value for value in breaks.values() if value is not None), default=-1)
        return tuple(name for name in FAILURES if breaks.get(name) == fewest)

    def to_json(self) -> dict[str, Any]:
        """Return what ``tclearn threshold --json`` prints."""
        run = self.fork_run
        measured = [failure for failure in FAILURES if failure in self.thresholds]
        return {
            "scenario": self.scenario.name,
            "seed": self.scenario.seed,
            "hospitals": len(self.scenario.hospitals),
            "thresholds": {name: asdict(self.thresholds[name]) for name in measured},
            "weakest": list(self.weakest),
            "scores": None if self.scores is None else asdict(self.scores),
            "votes": None if self.votes is None else asdict(self.votes),
            "fork_run": None if run is None else {**asdict(run), "path": str(run.path)},
            "defence": None if self.defence is None else asdict(self.defence),
            "quorum_change": None if self.quorum_change is None else asdict(self.quorum_change),
            **({"capture": asdict(self.capture)} if self.capture else {}),
            "revealing_colluders": self.revealing_colluders,
            **({"sites": dict(self.sites)} if self.sites else {}),
            "notes": list(self.notes),
            "extent": self.extent,
            "quick": self.quick,
            "directory": str(self.path),
        }
