"""The time and the traffic of a recovery do not grow with the length of a partition."""

import pytest

from tclearn.simulation.coalition.wire.messages import MissedAnswer
from tclearn.simulation.engine.payload import SyncRequest
from tests.support.engine import run

pytestmark = pytest.mark.slow

KEYS = {
    "rounds": 1,
    "model": {"kind": "mlp", "hidden": [64, 64]},
    "training": {"steps": 1, "baselines": "none"},
    "time_limit": "3 h",
}
MODEL_BYTES = 25_000
SECOND_US = 1_000_000
THIN = {"tcp": True, "uplink": "200 kbit/s"}
NETWORKS = {
    "thin": THIN,
    "fast": {"tcp": True, "uplink": "100 Mbit/s"},
    "ideal": {},
    "lossy": {"uplink": "200 kbit/s", "loss": "1 %", "retransmit": "never"},
}


def cut_until(heal_s):
    return {"kind": "partition", "groups": [[1, 2], [3, 4]], "start": "0 s", "heal": f"{heal_s} s"}


def measure_recovery(folder, heal_s, **keys):
    """The seconds from the healing to the next block, and the models that arrive after it."""
    heal_us, sizes = heal_s * SECOND_US, []

    def weigh(host, sender, message):
        if host._context.clock.now_us >= heal_us:
            sizes.append(message.size_bytes)
        return [message]

    played = run(folder / str(heal_s), change=weigh, faults=[cut_until(heal_s)], **KEYS, **keys)
    assert played.verdicts["termination"] == "held"
    wait_us = played.lines("append")[0]["time_us"] - heal_us
    return wait_us / SECOND_US, sum(size // MODEL_BYTES for size in sizes)


@pytest.mark.parametrize("protocol", ["scp", "pbft"])
@pytest.mark.parametrize("name", NETWORKS)
def test_recovery_costs_no_more_after_a_longer_partition(tmp_path, protocol, name):
    keys = {"protocol": protocol, "network": NETWORKS[name]}
    short_s, short_count = measure_recovery(tmp_path, 200, **keys)
    long_s, long_count = measure_recovery(tmp_path, 2000, **keys)
    assert long_s <= 1.5 * short_s + 2
    assert long_count <= short_count + 3  # one more exchange may be under way at the healing


def list_drafts_for_third(folder, faults=(), lost_count=0):
    """The times at which answers with the candidate reach hospital-3, which misses its proposal."""
    times_us = []

    def watch(host, sender, message):
        if (sender, host.instance) != ("hospital-1", "hospital-3"):
            return [message]
        if isinstance(message, SyncRequest) or message.size_bytes < MODEL_BYTES:
            return [message]
        if not isinstance(message, MissedAnswer):
            return []
        times_us.append(host._context.clock.now_us)
        return [message] if len(times_us) > lost_count else []

    halt = {"kind": "crash", "hospital": [2, 4], "recover": "10 min"}
    run(folder, change=watch, faults=[halt, *faults], protocol="pbft", network=THIN, **KEYS)
    return times_us


def test_an_answer_that_was_lost_is_sent_again(tmp_path):
    first_us, second_us, *_ = list_drafts_for_third(tmp_path, lost_count=1)
    assert first_us < second_us < 300 * SECOND_US


def test_an_answer_is_sent_again_at_once_to_an_asker_that_has_restarted(tmp_path):
    first_us = list_drafts_for_third(tmp_path / "calm")[0]
    down_us = first_us - 500_000  # the answer takes a second
    crash = {"kind": "crash", "hospital": 3, "at": f"{down_us} us", "recover": f"{down_us + 1} us"}
    times_us = list_drafts_for_third(tmp_path / "restart", [crash])
    assert [time_us for time_us in times_us if first_us < time_us < first_us + 2 * SECOND_US]
