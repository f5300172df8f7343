"""What an uplink adds to a round: simulated time against the number of hospitals.

    python -m benchmarks.performance.uplink [--hospitals 4 7 10 13 16] [--figure FILE.svg]

The same rate limits either each message alone, or all messages of a hospital together.
"""

import argparse
import sys
from pathlib import Path

from tclearn.loading.scenario import parse
from tclearn.reports.charts.chart import ChartAxis, Line, LineChart
from tclearn.reports.charts.palette import series
from tclearn.reports.drawing import PAPER_PX, svg
from tclearn.studies.execution.replication import full_outcome

SCENARIO = """
scenario: uplink
rounds: 1
signature: ML-DSA-65
data: breast-cancer
model: {kind: mlp, hidden: [256, 256]}
training: {scheme: fedavg, epochs: 1, baselines: none}
network: {tcp: false, downlink: unlimited}
"""
RATE = "10 Mbit/s"


def time_round(hospital_count: int, key: str) -> float:
    """Simulated seconds until the first round is decided, with the rate under a network key."""
    settings = [f"hospitals={hospital_count}", f"network.{key}={RATE}"]
    outcome = full_outcome(parse(SCENARIO, "uplink.yaml", overrides=settings))
    return outcome.rounds[0].decided_us / 1e6


def main() -> None:
    """Measure, print and draw."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--hospitals", type=int, nargs="+", default=[4, 7, 10, 13, 16])
    parser.add_argument("--figure", type=Path)
    options = parser.parse_args()
    counts, lines = tuple(options.hospitals), []
    for index, key in enumerate(("bandwidth", "uplink")):
        times_s = tuple(time_round(count, key) for count in counts)
        sys.stdout.write(f"{key}: {', '.join(f'{each:.2f} s' for each in times_s)}\n")
        lines.append(Line(f"{key}: {RATE}", counts, times_s, series(index)))
    if options.figure is not None:
        chart = LineChart(
            key="uplink",
            title="The latency of a round",
            about="With an uplink, the copies of a candidate leave one after the other.",
            x=ChartAxis("hospitals", whole=True),
            y=ChartAxis("latency of a round (s)", low=0),
            lines=tuple(lines),
        )
        options.figure.write_text(svg(chart, PAPER_PX, "white"), "utf-8")


if __name__ == "__main__":
    main()
