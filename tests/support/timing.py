"""Random scenarios without faults in which time matters: unequal hospitals and slow links."""

import json
import random
import re

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.costs import PROFILES
from tests.support.networks import IDEAL

LATENCIES = (
    {"distribution": "lognormal", "mean": "40 ms", "deviation": "10 ms"},
    {"distribution": "constant", "value": "1 ms"},
    {"distribution": "gamma", "mean": "400 ms", "deviation": "300 ms"},
    {"distribution": "uniform", "low": "100 ms", "high": "3 s"},
)
PLAINTEXT = ({}, {}, {"selection": {}}, {"combination": {}}, {"admission": {}})
PROVEN = tuple(
    {"proof": {"norm_bound": 1}, **protection}
    for protection in (
        {},
        {"protection": {"aggregation": "masking"}},
        {"protection": {"aggregation": "he-threshold"}},
    )
)


def write_sites(file, sizes, rng):
    """Write a table in which each site has its own number of rows."""
    lines = ["site,marker,pulse,ill"]
    for site, size in sizes.items():
        for _ in range(size):
            marker, pulse = rng.gauss(0, 1), rng.gauss(0, 1)
            lines.append(f"{site},{marker:.4f},{pulse:.4f},{int(marker + pulse > rng.gauss(0, 1))}")
    file.write_text("\n".join(lines))
    return {"source": str(file), "label": "ill", "patient": "each-row", "site": "site"}


def slow_scenario(seed, folder, *, features=None, overrides=()):
    """Draw a scenario with default timeouts. A slow processor stands in for many rows."""
    rng = random.Random(seed)
    names = [f"site-{letter}" for letter in "abcdefg"[: rng.choice((4, 5, 7))]]
    profile = (PROFILES / "default.yaml").read_text()
    for key in ("train_ns", "validate_ns"):
        profile = re.sub(rf"{key}: \d+", r"\g<0>" + rng.choice(("", "00", "0000")), profile)
    (folder / "costs.yaml").write_text(profile)
    protocol = {"name": rng.choice(("scp", "scp", "pbft", "majority"))}
    if protocol["name"] == "scp" and features is None and rng.random() < 0.4:
        core = {"threshold": 3, "validators": names[:4]}
        protocol |= {"rule": "quorum-sets", "quorum_sets": dict.fromkeys(names, core)}
    else:
        features = features or rng.choice(PLAINTEXT)
    scheme = "fedavg" if features else rng.choice(("fedavg", "sequential"))
    rates = ("unlimited", "unlimited", "50 kbit/s", "2 Mbit/s")
    sizes = {name: rng.choice((80, 80, 700)) for name in names}
    keys = {
        "scenario": "slow",
        "seed": seed,
        "hospitals": "by-site",
        "rounds": 4,
        "signature": rng.choice(("Ed25519", "Ed25519", "ML-DSA-65")),
        "costs": str(folder / "costs.yaml"),
        "data": write_sites(folder / "rows.csv", sizes, rng),
        "model": rng.choice(("logistic", {"kind": "mlp", "hidden": [96, 96]})),
        "training": {
            "scheme": scheme,
            "epochs": 1,
            "baselines": "none",
            "pipeline": rng.random() < 0.25,
        },
        "validation": {"epsilon_global": "auto", "epsilon_local": "100 %"},
        "protocol": protocol,
        "network": IDEAL
        | {
            "graph": rng.choice(("complete", "ring", "star", "path")),
            "latency": rng.choice(LATENCIES),
            "bandwidth": rng.choice(rates),
            "uplink": rng.choice(rates),
            "uplinks": {rng.choice(names): rng.choice(rates)},
        },
    }
    if seed % 2:
        keys["network"] |= {
            "downlink": rng.choice(rates),
            "downlinks": {rng.choice(names): rng.choice(rates)},
            "tcp": rng.random() < 0.7,
        }
    return parse(json.dumps(keys | (features or {})), "slow.yaml", overrides=overrides)
