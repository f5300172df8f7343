"""Draws bad links, and the faults of a storm without liars, as a user writes them."""

from itertools import combinations
from random import Random

from tests.support.networks import IDEAL

from .trust import find_intact

SLOT_MS = 200
"""About the length of a slot in which nothing times out."""
FAST_NETWORK = IDEAL | {"latency": {"distribution": "uniform", "low": "10 ms", "high": "30 ms"}}
BAD_LINKS = {
    "dead-link": {"loss": "100 %"},
    "lossy-link": {"loss": "90 %"},
    "slow-link": {"latency": "1 s"},
    "thin-link": {"bandwidth": "100 kbit/s"},
}


def draw_network(weather):
    """Fast links, of which a few are dead, lossy, slow or thin, also in the calm."""
    rng = Random(repr((weather.seed, "links")))
    pairs = list(combinations(weather.hospitals, 2))
    bad_pairs = rng.sample(pairs, len(BAD_LINKS))
    links = [
        [*pair, link]
        for pair, (feature, link) in zip(bad_pairs, BAD_LINKS.items(), strict=True)
        if feature in weather.features
    ]
    if not links:
        return FAST_NETWORK
    # So quick a retransmission gives a message up before the storm loses its patience.
    network = FAST_NETWORK | {"links": links, "retransmit": "10 us"}
    if "dead-link" in weather.features:  # only listed edges allow a detour
        network["graph"] = pairs
    return network


def draw_schedule(weather, round_count):
    """Crashes and partitions, of which only those of the faulty hospitals last."""
    if "rounds" in weather.features:
        yield from _draw_outage_in_rounds(weather, round_count)
    rng = Random(repr((weather.seed, "schedule")))
    correct = [name for name in weather.founders if name not in weather.faulty]

    def draw_span(start_key, end_key):
        start_ms = rng.choice((0, rng.randrange(SLOT_MS * weather.first_slot)))
        length_ms = rng.choice((3, 100, 2000, 7000, 15_000))
        return {start_key: f"{start_ms} ms", end_key: f"{start_ms + length_ms} ms"}

    def draw_partition(*groups):
        drops = "loss" in weather.features
        return {"kind": "partition", "groups": groups, "drop": drops, **draw_span("start", "heal")}

    if "stranded" in weather.features:
        unheard = rng.sample(correct, len(correct) - 1)
        yield draw_partition(weather.faulty, unheard) | {"heal": "never"}
    elif weather.faulty:
        yield {"kind": "crash", "hospital": weather.faulty, "at": draw_span("at", "recover")["at"]}
    if "restart" in weather.features:
        for name in rng.sample(correct, min(rng.randint(1, 3), len(correct))):
            yield {"kind": "crash", "hospital": name, **draw_span("at", "recover")}
    if "cut" in weather.features:
        parted = rng.sample(weather.founders, rng.randint(2, len(weather.founders)))
        size = rng.randrange(1, len(parted))
        yield draw_partition(parted[:size], parted[size:])


def _draw_outage_in_rounds(weather, round_count):
    """An outage of one or two hospitals that leaves a quorum, so that its last round can end."""
    rng = Random(repr((weather.seed, "rounds")))
    correct = [name for name in weather.hospitals if name not in weather.faulty]
    groups = [*combinations(correct, 1), *combinations(correct, 2)]
    sets = weather.quorum_sets
    weights = {
        # Catching up is hardest if the outage also holds up hospitals that depend on the group.
        group: 20 if len(intact) + len(group) < len(weather.trust.intact) else 1
        for group in groups
        if (intact := find_intact(sets, {*group, *weather.faulty}))
    }
    if not weights:
        return
    (absent,) = rng.choices([*weights], weights.values())

    others = [name for name in weather.hospitals if name not in absent]
    drops = "loss" in weather.features
    faults = (
        {"kind": "silence", "hospital": absent},
        {"kind": "firewall", "senders": absent, "receivers": others, "drop": drops},
        {"kind": "partition", "groups": [*([name] for name in absent), others], "drop": drops},
        {"kind": "delay", "hospital": absent, "extra": "8 s"},
    )
    (fault,) = rng.choices(faults, (5, 1, 1, 1))
    first, last = sorted(rng.randint(1, round_count) for _ in range(2))
    yield fault | {"from_round": first, "until_round": last}
