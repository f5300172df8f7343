"""What the chain id covers, what the genesis commits to, and what record digests hide."""

import hashlib
import hmac
from dataclasses import replace

import pytest
import torch

from tclearn.crypto.digest import digest, sha256
from tclearn.fl.data import samples_digest
from tclearn.fl.models.frozen import frozen_digest
from tclearn.fl.models.model import ModelSpec, describe_net
from tclearn.fl.models.net_building import build_net
from tclearn.ledger.format.versions import FORMATS
from tclearn.loading.data import cohort_seed
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.records.committed_data import CommittedData
from tclearn.simulation.runs.reading.commitments import find_changed_lists, find_differences
from tests.support.engine import SMALL, run
from tests.support.forge import start
from tests.support.records import scenario


def founded(*changes):
    return bootstrap(parse(SMALL, "small.yaml", overrides=changes))


def test_the_chain_id_covers_only_what_can_change_a_result():
    chain_id = founded().chain_id
    assert founded("description=Reworded.", "expect.learning=any").chain_id == chain_id
    assert founded("training.epochs=2").chain_id != chain_id


@pytest.mark.slow
def test_a_verdict_signs_the_thresholds_that_decide_it(tmp_path):
    poison = {"kind": "poison", "hospital": "hospital-2", "attack": "label-flip"}
    blocks = list(run(tmp_path, rounds=3, faults=[poison]).blocks("hospital-1"))[1:-1]
    verdicts = [each for block in blocks for each in block.seal.verdicts]
    assert {"ok", "global-score"} <= {each.reason for each in verdicts}
    for verdict in verdicts:
        scores = dict(verdict.scores)
        assert (verdict.reason == "global-score") is (scores["global"] < scores["global-min"])
        if verdict.reason != "global-score":
            assert (verdict.reason == "local-score") is (scores["local"] < scores["local-min"])


@pytest.mark.slow
def test_a_check_that_is_off_has_no_threshold(tmp_path):
    block = list(run(tmp_path, rounds=1, validation={"checks": ["local"]}).blocks("hospital-1"))[1]
    assert dict(block.seal.verdicts[0].scores).keys() == {"global", "local", "local-min"}


# Commitments


def model_with(frozen_value, weight=0.0):
    def make():
        module = torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.Linear(2, 2))
        module[0].requires_grad_(False).weight.fill_(frozen_value)
        module[1].bias.data.fill_(weight)
        return module

    return describe_net(build_net("net", make, (2,), (2,)))


def test_the_frozen_digest_covers_what_no_model_file_holds():
    assert frozen_digest(ModelSpec("logistic", 2, 2)) is None
    first = frozen_digest(model_with(1.0))
    assert first == frozen_digest(model_with(1.0, weight=1.0))
    assert first != frozen_digest(model_with(2.0))


def test_other_frozen_tensors_differ_from_format_6_on():
    recorded = founded().genesis_content
    rebuilt = replace(recorded, frozen=sha256(b"another checkpoint"))
    assert [each.code for each in find_differences(rebuilt, recorded)] == ["FROZEN_DIFFERS"]
    assert not [*find_differences(rebuilt, replace(recorded, format=FORMATS[5]))]


@pytest.mark.parametrize("random_salts", ["false", "true"])
def test_a_changed_withdrawal_list_is_traced_to_its_hospital(random_salts):
    def with_list(ids, secrets=None):
        withdraw = f"withdraw=[{{hospital: hospital-2, patients: {ids}, from_round: 3}}]"
        return bootstrap(scenario(withdraw, f"data.random_salts={random_salts}"), secrets=secrets)

    recorded = with_list([1, 2])
    secrets = recorded.data.secrets or None
    assert not [
        *find_differences(with_list([2, 1], secrets).genesis_content, recorded.genesis_content)
    ]
    rebuilt = with_list([1, 3], secrets).genesis_content
    assert find_changed_lists(rebuilt, recorded.genesis_content) == ["hospital-2"]


def test_records_that_arrive_later_are_committed_to():
    recorded = bootstrap(scenario("data.random_salts=true"))
    drifting = scenario("data.random_salts=true", "data.arrivals.drift.scanner=0.2")
    rebuilt = bootstrap(drifting, secrets=recorded.data.secrets).genesis_content
    assert rebuilt.data.hospitals == recorded.genesis_content.data.hospitals
    assert [each.code for each in find_differences(rebuilt, recorded.genesis_content)] == [
        "DATA_DIFFERS"
    ]


# Record digests


def confirmed(listed, guess, seed):
    """The records that a receiver confirms with the formula of the format page and some data."""
    sets = (*guess.train, *guess.local, guess.global_set, guess.test_set)
    rows = [[samples_digest(e.samples), sha256(e.blocks.astype("<i8").tobytes())] for e in sets]
    secret = digest("tclearn/set-secret/v1", [seed, digest("tclearn/record-sets/v1", rows), 0])
    key, samples = digest("tclearn/record-key/v1", secret), guess.train[0].samples
    plain = [
        hashlib.sha256(x.astype("<f4").tobytes() + int(y).to_bytes(8, "little")).digest()
        for x, y in zip(samples.features, samples.labels, strict=True)
    ]
    keyed = (hmac.digest(key, n.to_bytes(8, "little") + x, "sha256") for n, x in enumerate(plain))
    return len({*plain, *keyed} & {record for record, _ in listed})


def listed_by(coalition):
    return coalition.data.hospitals["hospital-1"].records(start(coalition.genesis))


def test_the_seed_and_all_of_a_hospitals_records_confirm_none_of_them():
    coalition, seed = bootstrap(scenario()), cohort_seed(scenario())
    timeline, listed = coalition.data.timeline, listed_by(coalition)
    assert confirmed(listed, timeline, seed) == len(listed) > 10  # with every row of the data
    *others, last = timeline.train
    features = last.samples.features.copy()
    features[0, 0] += 1
    wrong = replace(last, samples=replace(last.samples, features=features))
    assert confirmed(listed, replace(timeline, train=(*others, wrong)), seed) == 0


def test_with_random_salts_even_all_data_confirm_no_record():
    coalition = bootstrap(scenario("data.random_salts=true"))
    assert confirmed(listed_by(coalition), coalition.data.timeline, cohort_seed(scenario())) == 0


def test_equal_records_have_different_digests():
    coalition = bootstrap(scenario())
    first, *others = coalition.data.timeline.train
    equal = replace(first, samples=first.samples.take(first.blocks * 0))
    timeline = replace(coalition.data.timeline, train=(equal, *others))
    records = listed_by(replace(coalition, data=CommittedData(timeline, coalition.nodes, 1)))
    assert len({record for record, _ in records}) == len(records) > 10
