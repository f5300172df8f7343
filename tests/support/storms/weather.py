"""Draws all that determines a storm, and founds its coalition."""

import json
from dataclasses import dataclass
from functools import lru_cache
from random import Random

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tests.support.engine import MADE_BY
from tests.support.own_code import EXAMPLES

from .schedule import FAST_NETWORK, draw_network, draw_schedule
from .trust import draw_trust

LIMITS = {
    "faces": {"PROPOSALS_MAX": 1, "CONFLICTING_MAX": 2},
    "signed": {"SIGNED_MAX": 60},  # a correct hospital must still have room for a whole storm
    "views": {"VIEWS_AHEAD_MAX": 2},
    "sync": {"BLOCKS_MAX": 1, "WAITING_MAX": 60},
}
"""The features that shrink limits. Every limit that a peer can fill belongs here."""
CHANCES = {
    "faces": 0.7,
    "signed": 0.2,
    "views": 0.5,
    "sync": 0.3,
    "flood": 0.5,  # whom a liar does not help gets variants of its statement
    "rival": 0.2,  # these name values that can be decided
    "gift": 0.15,  # a liar sends its blocks unasked
    "restart": 0.6,
    "cut": 0.7,  # correct hospitals are down, or do not hear each other
    "loss": 0.25,  # what is cut off is lost, and not only late
    "empty": 0.1,  # an empty slot precedes the storm
    "poison": 0.08,
    "masks": 0.04,
    "evidence": 0.1,  # hospitals also convict and cosign
    "scheduled": 0.3,  # the faulty hospitals do not lie, but crash
    "stranded": 0.25,  # instead of crashing, they hear only one of the others from some time on
    "rejections": 0.05,  # every model is rejected, so that one quarantine follows another
    "dead-link": 0.15,
    "lossy-link": 0.15,
    "slow-link": 0.1,
    "thin-link": 0.15,
}
"""The probability of each feature. A storm has only some, as one often hides another's effect."""
PROTOCOLS = {"scp": 40, "pbft": 40, "tendermint.py": 10, "hotstuff.py": 10}
COALITIONS = {"four": 69, "seven": 6, "nested": 7, "unequal": 5, "join": 10, "opposed": 3}
"""The shares in percent. In `unequal`, one hospital has a flat quorum set beside nested ones.
In `opposed`, two hospitals ask to join four, of which a correct one votes against both.
The coalition `drawn` comes from `draw_trust_weather`."""
_SIZES = {"four": 4, "seven": 7, "nested": 5, "unequal": 5, "join": 5, "opposed": 6}
_APPLICANT_COUNTS = {"join": 1, "opposed": 2}
_NESTED = {
    "threshold": 3,
    "validators": [1, 2, 3],
    "inner_sets": [{"threshold": 2, "validators": [4, 5]}],
}
_QUORUM_SETS = {
    "nested": {"default": _NESTED},
    "unequal": {"default": _NESTED, "hospital-1": {"threshold": 4, "validators": [1, 2, 3, 4, 5]}},
}


@dataclass(frozen=True)
class Weather:
    """All that determines a storm."""

    seed: int
    protocol: str
    coalition: str
    first_slot: int
    """The storm begins when this slot opens."""
    first_liar: int
    features: frozenset[str]

    @classmethod
    def read(cls, line):
        """Parse the line that `str` gives for a weather."""
        seed, protocol, coalition, slot, liar, *features = line.split()
        return cls(int(seed), protocol, coalition, int(slot), int(liar), frozenset(features))

    def __str__(self):
        head = self.seed, self.protocol, self.coalition, self.first_slot, self.first_liar
        return " ".join(map(str, (*head, *sorted(self.features))))

    @property
    def trust(self):
        return draw_trust(self.seed) if self.coalition == "drawn" else None

    @property
    def quorum_sets(self):
        return self.trust.quorum_sets if self.trust else _QUORUM_SETS.get(self.coalition)

    @property
    def hospitals(self):
        if self.trust:
            return tuple(self.trust.quorum_sets)
        return tuple(f"hospital-{number + 1}" for number in range(_SIZES[self.coalition]))

    @property
    def founders(self):
        return self.hospitals[: len(self.hospitals) - _APPLICANT_COUNTS.get(self.coalition, 0)]

    @property
    def faulty(self):
        if self.trust:
            return self.trust.faulty
        return self.founders[self.first_liar - 1 :][: len(self.founders) // 3]

    @property
    def liars(self):
        return () if "scheduled" in self.features else self.faulty

    @property
    def round_count(self):
        if "rejections" in self.features:
            return len(self.founders) + 2
        if "poison" in self.features:
            return 4
        return 2 if self.trust else 1

    @property
    def height_max(self):
        """A ledger that grows beyond this never ends. Rejections and opposed joins add blocks."""
        is_long = "rejections" in self.features or self.coalition == "opposed"
        return 60 if is_long else 24

    @property
    def is_example(self):
        return self.protocol.endswith(".py")

    @property
    def protocol_name(self):
        return str(EXAMPLES / self.protocol) if self.is_example else self.protocol


def draw_weather(seed):
    rng = Random(seed)
    features = frozenset(name for name, share in CHANCES.items() if rng.random() < share)
    (protocol,) = rng.choices(list(PROTOCOLS), PROTOCOLS.values())
    (coalition,) = rng.choices(list(COALITIONS), COALITIONS.values())
    if coalition in _QUORUM_SETS:
        features -= {"masks"}  # they need larger slices
    if "masks" in features:
        features -= {"poison", "rejections"}  # nobody can prove the norm of such an update
    if "scheduled" not in features:
        features -= {"stranded"}
    slot_count = 4 if features & {"poison", "rejections", "masks"} else 2 + (coalition == "join")
    first_slot = rng.randint(1, slot_count) + ("empty" in features)
    leader = (first_slot - 1) % 4 + 1
    liar = rng.choice((leader, rng.randint(1, 4)))  # a leader can do most harm
    return Weather(seed, protocol, coalition, first_slot, liar, features)


def draw_trust_weather(seed, protocol=None):
    """A storm in a drawn network of trust. The feature `rounds` adds an outage in rounds."""
    weather = draw_weather(seed)
    rng = Random(repr((seed, "protocol")))
    protocol = (
        protocol or rng.choices(("scp", "pbft", "majority", weather.protocol), (7, 1, 1, 1))[0]
    )
    features = weather.features - {"masks", "stranded"}
    if rng.random() < (0.7 if "scheduled" in features else 0.2):
        features |= {"scheduled", "rounds"}
    first_slot = min(weather.first_slot, 3)
    return Weather(seed, protocol, "drawn", first_slot, weather.first_liar, features)


def found(weather):
    """The scenario of a storm, and its founded coalition."""
    rounds = weather.round_count
    liars = weather.liars
    waits = {
        "proposal_timeout": "3 s",
        "vote_timeout": "3 s",
        "round_timeout": "1 s",
        "catch_up": "4 s",
    }
    keys = {
        "scenario": "storm",
        "hospitals": len(weather.hospitals),
        "rounds": rounds,
        "model": "logistic",
        "signature": "Ed25519",
        "training": {"steps": 1, "baselines": "none"},
        "validation": {"checks": ["global"], "epsilon_global": "50 %"},
        "protocol": {"name": weather.protocol_name, "quarantine_after": 1, **waits},
        "network": FAST_NETWORK,
        "faults": [],
    }
    if liars:
        # This fault changes no verdict on a sound model, and tells the monitor who is Byzantine.
        mark = {"kind": "bias", "hospital": liars, "verdict": "accept", "from_round": rounds}
        keys["faults"].append(mark)
    if "rejections" in weather.features:
        keys["faults"].append({"kind": "poison", "hospital": weather.hospitals, "attack": "nan"})
    elif "poison" in weather.features:
        poisoners = sorted({"hospital-1", *liars})
        keys["faults"].append({"kind": "poison", "hospital": poisoners, "attack": "nan"})
    if "masks" in weather.features:
        keys["training"]["scheme"] = "fedavg"
        keys |= {"proof": {"norm_bound": 1.0}, "protection": {"aggregation": "masking"}}
    if weather.coalition == "join":
        keys["notices"] = [{"kind": "join", "hospital": 5, "from_round": 1}]
    if weather.coalition == "opposed":
        join = {"kind": "join", "from_round": 1, "against": [weather.first_liar % 4 + 1]}
        keys["notices"] = [join | {"hospital": number} for number in (5, 6)]
    if weather.quorum_sets:
        keys["protocol"] |= {"rule": "quorum-sets", "quorum_sets": weather.quorum_sets}
    # Links and outages do not change a coalition, so it is shared.
    coalition = _found(json.dumps(keys))
    keys["network"] = draw_network(weather)
    if "scheduled" in weather.features:
        keys["faults"] += draw_schedule(weather, rounds)
    return parse(json.dumps(keys), "storm.yaml"), coalition


@lru_cache(256)
def _found(text):
    return bootstrap(parse(text, "storm.yaml"), MADE_BY)
