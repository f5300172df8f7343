"""Draws the faults of a storm without liars, as a user writes them into a scenario."""

from random import Random

SLOT_MS = 200
"""About the length of a slot in which nothing times out."""


def draw_schedule(weather):
    """Crashes and partitions, of which only those of the faulty hospitals last."""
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
    else:
        yield {"kind": "crash", "hospital": weather.faulty, "at": draw_span("at", "recover")["at"]}
    if "restart" in weather.features:
        for name in rng.sample(correct, rng.randint(1, 3)):
            yield {"kind": "crash", "hospital": name, **draw_span("at", "recover")}
    if "cut" in weather.features:
        parted = rng.sample(weather.founders, rng.randint(2, len(weather.founders)))
        size = rng.randrange(1, len(parted))
        yield draw_partition(parted[:size], parted[size:])
