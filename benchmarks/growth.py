"""How runs, audits and files grow with hospitals and with rounds.

    python -m benchmarks.growth [--figure FILE]

Every hospital keeps a replica with the signatures of a quorum, so files grow with hospitals x
hospitals x rounds. The last column shows whether they grow faster than that.
"""

import argparse
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from .all import coalition
from .checkout import ROOT

SIZES: Final = {
    "hospitals": ((10, 10), (30, 10), (100, 10)),
    "rounds": ((5, 10), (5, 100), (5, 1_000)),
}
"""Hospitals and rounds, by the one that varies."""
MEASURES: Final = ("run, CPU s", "memory, MB", "files, MB", "audit, CPU s")


def figure(points: Mapping[str, Sequence[Mapping[str, float]]]) -> str:
    """Draw one panel with logarithmic axes for each variable, as SVG."""
    import vl_convert

    log = {"type": "quantitative", "scale": {"type": "log"}}
    series = {"field": "key", "type": "nominal", "title": None}
    panels = [
        {
            "title": "10 rounds" if axis == "hospitals" else "5 hospitals",
            "width": 260,
            "height": 220,
            "data": {"values": values},
            "transform": [{"fold": list(MEASURES)}],
            "mark": {"type": "line", "point": {"size": 60}},
            "encoding": {
                "x": {"field": axis, "axis": {"values": [each[axis] for each in values]}, **log},
                "y": {"field": "value", "title": None, "axis": {"tickCount": 4}, **log},
                "color": series,
            },
        }
        for axis, values in points.items()
    ]
    return vl_convert.vegalite_to_svg({"hconcat": panels, "resolve": {"scale": {"y": "shared"}}})


def main() -> None:
    """Print a table, and draw it."""
    parser = argparse.ArgumentParser(description="Growth with hospitals and with rounds.")
    parser.add_argument("--figure", type=Path, help="write an SVG file")
    path = parser.parse_args().figure
    print(f"| hospitals n | rounds r | {' | '.join(MEASURES)} | files / n²r, kB |\n|{'---|' * 7}")
    points: dict[str, list[dict[str, float]]] = {axis: [] for axis in SIZES}
    for axis, sizes in SIZES.items():
        for hospitals, rounds in sizes:
            values = [value for _, value, _ in coalition(hospitals, rounds, "", {}, ROOT)]
            point = dict(zip(MEASURES, values, strict=True), hospitals=hospitals, rounds=rounds)
            points[axis].append(point)
            values.append(1000 * point["files, MB"] / (hospitals**2 * rounds))
            cells = " | ".join(f"{value:.1f}" for value in values)
            print(f"| {hospitals} | {rounds:,} | {cells} |", flush=True)
    if path:
        path.write_text(figure(points), "utf-8")


if __name__ == "__main__":
    main()
