"""Random scenarios with every kind of fault, within and beyond the bound, in every protocol."""

from collections.abc import Sequence
from random import Random
from typing import Any

from tclearn.config.faults import twin_of
from tclearn.simulation.consensus_only.trial import PROTOCOLS
from tests.support.networks import IDEAL

Fault = dict[str, Any]

ATTACKS: tuple[Fault, ...] = (
    {"attack": "label-flip"},
    {"attack": "sign-flip", "factor": 5},
    {"attack": "scaling", "factor": 20},
    {"attack": "gaussian", "sigma": 0.5},
    {"attack": "nan"},
    {"attack": "within"},
)
OF_SEVERAL: tuple[Fault, ...] = (
    {"attack": "mimic"},
    {"attack": "a-little"},
    {"attack": "inner-product", "factor": 3},
    {"attack": "min-max"},
)
"""The attacks that need the updates of other hospitals."""


def adversity(seed: int, rounds: int) -> dict[str, Any]:
    """Draw the keys of a random scenario.

    Args:
        seed: The seed of all draws, and of the scenario itself.
        rounds: The number of training rounds.
    """
    rng = Random(seed)
    count = rng.choice((4, 4, 5, 7))
    names = [f"hospital-{number}" for number in range(1, count + 1)]
    rng.shuffle(names)
    liar_count = rng.choice((0, 1, 1, 1, (count - 1) // 3, rng.randint(0, count)))
    liars, honest = names[:liar_count], names[liar_count:]
    averaged, proven = rng.random() < 0.4, rng.random() < 0.1
    protocol = rng.choice(PROTOCOLS)
    masked = averaged and proven and protocol != "authority"
    admits = averaged and not proven and rng.random() < 0.5
    attacks = (*ATTACKS, *(OF_SEVERAL if averaged else ()))
    if rng.random() < 0.05:
        faults: list[Fault] = [{"kind": "split", "faulty": max(1, liar_count)}]
        liars = []
    else:
        faults = [each for liar in liars for each in lies(rng, liar, names, rounds)]
        faults += cuts(rng, [*names, *(twin_of(f["hospital"]) for f in faults if is_twin(f))])
    if not averaged or masked:
        faults = [fault for fault in faults if fault["kind"] != "frame"]
    if len(liars) > 1 and rng.random() < 0.3:
        faults.append({"kind": "collude", "hospitals": liars})
    for liar in liars:
        if rng.random() < 0.4:
            faults.append(poison(rng, liar, rounds, attacks, forges=proven))
        if masked and rng.random() < 0.4:
            faults.append({"kind": "miscount", "hospital": liar})
    faults += [each for name in honest for each in mishaps(rng, name, rounds, attacks)]
    if proven:  # its own generator keeps the other draws of a seed
        wide = [liar for liar in liars if Random(f"{seed}/{liar}").random() < 0.3]
        faults += [{"kind": "long-randomness", "hospital": liar} for liar in wide]
    if averaged and not masked:
        hiding = [liar for liar in liars if Random(f"{seed}/{liar}/hide").random() < 0.3]
        faults += [{"kind": "hide", "hospital": liar} for liar in hiding]
    return {
        "seed": seed,
        "rounds": rounds,
        "hospitals": count,
        "protocol": {
            "name": protocol,
            **({"authority": rng.choice(names)} if protocol == "authority" else {}),
            "quarantine_after": rng.randint(1, 3),
            "catch_up": "500 ms",
        },
        "training": {"epochs": 1, "scheme": "fedavg" if averaged else "sequential"},
        **({"proof": {"norm_bound": 1.0}} if proven else {}),
        **({"protection": {"aggregation": "masking"}} if masked else {}),
        **({"admission": {}, "combination": {}} if admits else {}),
        "network": IDEAL | rng.choice(({}, {}, {"loss": "10 %", "retransmit": "never"})),
        "faults": faults,
        "time_limit": "2 min",
    }


def hidden_adversity(seed: int) -> dict[str, Any]:
    """Draw a random scenario with masked updates, in which the members may change."""
    rng = Random(seed)
    keys = adversity(seed, rounds=rng.choice((2, 3, 5)))
    names = [f"hospital-{number}" for number in range(1, keys["hospitals"] + 1)]
    request = {"hospital": rng.choice(names), "from_round": rng.randint(1, keys["rounds"])}
    kind = rng.choice(("leave", "rotate", "none"))
    attacks = {each["attack"] for each in OF_SEVERAL}
    faults = [
        fault | ({"forges": True} if fault["kind"] == "poison" and rng.random() < 0.5 else {})
        for fault in keys["faults"]
        if fault["kind"] not in ("frame", "hide") and fault.get("attack") not in attacks
    ]
    trust = rng.choice(({}, {"transport": "hybrid", "trust": "C"}))
    return {
        **{name: keys[name] for name in ("seed", "rounds", "hospitals", "network")},
        "protocol": {"name": rng.choice(("scp", "pbft")), "proposal_timeout": "2 s"},
        "training": {"epochs": 1, "scheme": "fedavg"},
        "proof": {"norm_bound": 1.0},
        "protection": {"aggregation": "masking", "rekey_every": rng.choice((1, 2, 10)), **trust},
        "faults": faults,
        "notices": [] if kind == "none" else [{"kind": kind, **request}],
        "time_limit": "1 min",
    }


def is_twin(fault: Fault) -> bool:
    return bool(fault["kind"] == "twin")


def lies(rng: Random, liar: str, names: Sequence[str], rounds: int) -> list[Fault]:
    """Draw one or two Byzantine faults for a hospital."""
    victim = rng.choice([name for name in names if name != liar])
    known: tuple[Fault, ...] = (
        {"kind": "twin"},
        {"kind": "equivocate", "what": rng.choice(("verdict", "statement"))},
        {"kind": "slices", "to": rng.choice(([], [victim]))},
        {"kind": "bias", "verdict": rng.choice(("accept", "reject", "reject"))},
        {"kind": "mutate", "probability": rng.choice(("10 %", "50 %", "100 %"))},
        {"kind": "frame", "victim": victim, "from_round": rng.randint(1, rounds)},
    )
    return [each | {"hospital": liar} for each in rng.sample(known, rng.randint(1, 2))]


def poison(
    rng: Random, hospital: str, rounds: int, attacks: Sequence[Fault], *, forges: bool
) -> Fault:
    """Draw a poisoning attack that starts in a random round."""
    start = rng.randint(1, rounds)
    attack = rng.choice(attacks) | ({"forges": True} if forges else {})
    return {"kind": "poison", "hospital": hospital, "from_round": start} | attack


def mishaps(rng: Random, hospital: str, rounds: int, attacks: Sequence[Fault]) -> list[Fault]:
    """Draw at most one crash, silence, delay or poisoning for a hospital; usually none."""
    at_ms = rng.randint(0, 2000)
    known: tuple[Fault, ...] = (
        {"kind": "crash", "hospital": hospital, "at": f"{at_ms} ms"},
        {
            "kind": "crash",
            "hospital": hospital,
            "at": f"{at_ms} ms",
            "recover": f"{at_ms + 900} ms",
        },
        {"kind": "silence", "hospital": hospital, "from_round": rng.randint(1, rounds)},
        {"kind": "delay", "hospital": hospital, "extra": f"{rng.randint(1, 3000)} ms"},
        poison(rng, hospital, rounds, attacks, forges=False),
    )
    return [rng.choice(known)] if rng.random() < 0.15 else []


def cuts(rng: Random, instances: Sequence[str]) -> list[Fault]:
    """Occasionally draw a partition, which may or may not heal, or a firewall."""
    side = rng.sample(list(instances), rng.randint(1, len(instances) - 1))
    rest = [each for each in instances if each not in side]
    drop = rng.random() < 0.5
    if rng.random() < 0.25:
        heal = rng.choice(("500 ms", "3 s", "20 s", "never"))
        return [{"kind": "partition", "groups": [side, rest], "heal": heal, "drop": drop}]
    if rng.random() < 0.15:
        wall = {"kind": "firewall", "senders": side, "receivers": rest}
        return [wall | {"until_round": 1, "drop": drop}]
    return []
