"""A run counts the messages that its links lose and resend."""

import pytest

import tclearn
from tclearn.reports.run_charts import traffic_charts

pytestmark = pytest.mark.slow

LOSSY = """
scenario: lossy
hospitals: 4
rounds: 2
model: logistic
signature: Ed25519
training: {baselines: none}
network: {loss: 30 %}
"""


def describe_traffic(run):
    return repr(next(chart for chart in traffic_charts(run) if chart.key == "bytes-between"))


@pytest.mark.parametrize(
    ("retransmit", "word", "share"), [("never", "lost", 0.3), ("200 ms", "resent", 0.3 / 0.7)]
)
def test_the_table_and_the_page_count_random_losses(tmp_path, retransmit, word, share):
    settings = [f"network.retransmit={retransmit}"]
    if retransmit == "never":
        settings.append("network.tcp=false")
    run = tclearn.run(LOSSY, tmp_path / "run", settings=settings, workers=1)
    count = run.messages[f"{word}_count"].sum()
    assert count / run.messages["message_count"].sum() == pytest.approx(share, rel=0.25)
    assert f"{count} {word}" in describe_traffic(run)

    # The tables of earlier releases lack both counts, which must not read as zero.
    earlier = run.messages.drop(columns=["lost_count", "resent_count"])
    earlier.to_csv(run.path / "metrics" / "messages.csv", index=False)
    assert word not in describe_traffic(tclearn.load_run(run.path))
