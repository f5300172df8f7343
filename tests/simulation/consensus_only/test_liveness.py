"""Every correct hospital decides once the network is timely: what each protocol promises.

Twins and two-faced leaders, one below the bound, lead every slot but the last; honest hospitals
judge as they like; a partition holds messages back or loses them, then heals; and some liars stop
once they have shown their faces. A campaign takes more seeds.
"""

from typing import Any

import pytest

from tclearn.config.faults import twin_of
from tclearn.config.rng import stream
from tclearn.config.schema.sections import Protocol
from tclearn.config.schema.units import PPM
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.trial import Trial, Verdicts
from tclearn.simulation.engine.findings import Status
from tests.support.campaign import tries
from tests.support.trials import MINUTE_US, coalition, faults, names, run, status, violated

SEEDS = tries(8, 64)
SIZES = (4, 7, 10)


def led_by_liars(count: int, protocol: Protocol, seed: int) -> Trial:
    rng = stream(seed, "liveness", count)
    liars, honest = names(count)[: (count - 1) // 3], names(count)[(count - 1) // 3 :]
    said: list[dict[str, Any]] = []
    sides: tuple[list[str], list[str]] = ([], [])
    for liar in liars:
        twinned = bool(rng.integers(3))
        said.append({"kind": "twin" if twinned else "equivocate", "hospital": liar})
        for side, instance in enumerate([liar, *([twin_of(liar)] if twinned else [])]):
            sides[side].append(instance)
        if rng.integers(2):
            said.append({"kind": "crash", "hospital": liar, "at": "1 s"})
    for hospital in honest:
        sides[int(rng.integers(2))].append(hospital)
    if all(sides) and seed % 3:
        heal = f"{int(rng.integers(1, 12))} s"
        said.append({"kind": "partition", "groups": sides, "heal": heal, "drop": seed % 3 == 2})
    return Trial(
        coalition(count),
        protocol,
        faults=faults(*said),
        seed=seed,
        slots=len(liars) + 1,
        time_limit_us=20 * MINUTE_US,
        mode="judged",
        verdicts=Verdicts(good_ppm=int(rng.integers(5)) * PPM // 4),
        authority=honest[0] if protocol == "authority" else None,
    )


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize("protocol", ["scp", "pbft", "authority"])
@pytest.mark.parametrize("count", SIZES)
def test_every_correct_hospital_decides_whatever_leaders_do(count: int, protocol: Protocol) -> None:
    for seed in range(SEEDS):
        outcome = run(led_by_liars(count, protocol, seed))
        assert status(outcome, Property.TERMINATION) is Status.HELD, seed
        assert violated(outcome) == [], seed


@pytest.mark.campaign
@pytest.mark.parametrize("count", SIZES)
def test_a_majority_decides_if_leaders_have_one_face_and_the_honest_judge_alike(count: int) -> None:
    """It votes once, so that it promises no more (ADR 0003)."""
    liars = names(count)[-((count - 1) // 3) :]
    twins = faults(*({"kind": "twin", "hospital": liar} for liar in liars))
    for seed in range(SEEDS):
        judged = Verdicts(good_ppm=seed % 2 * PPM)
        outcome = run(
            Trial(coalition(count), faults=twins, seed=seed, mode="judged", verdicts=judged)
        )
        assert status(outcome, Property.TERMINATION) is Status.HELD, seed
        assert violated(outcome) == [], seed


@pytest.mark.campaign
def test_a_hospital_that_a_leader_deceived_is_shown_the_last_slot() -> None:
    """Nobody goes on after it, so that nobody's next messages show that it is behind."""
    deceived = faults({"kind": "equivocate", "hospital": names(4)[0]})
    for seed in range(SEEDS):
        outcome = run(Trial(coalition(4), faults=deceived, seed=seed, mode="judged"))
        assert status(outcome, Property.TERMINATION) is Status.HELD, seed
