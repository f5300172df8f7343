"""Drawn scenarios with voting committees repeat, are valid at L5, and equal `learning`."""

import json
from random import Random

import pytest

import tclearn
from tclearn.crypto.digest import sha256
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.exact_learning import learn_exactly
from tests.support.campaign import draw_seeds, tries
from tests.support.committees import STAKE
from tests.support.fl_only import played
from tests.support.interruption import resume, run_with_copy
from tests.support.own_code import allowed

pytestmark = pytest.mark.slow

EVENTS = ("nothing", "crash", "partition", "loss", "poison")
DESIGNS = ("sequential", "sampling", "stake", "election", "scores", "proofs")


def draw_event(kind, rng, count):
    """The keys of an event in the first rounds, which take about half a second each."""
    affected, start_ms = rng.sample(range(1, count + 1), rng.randint(1, 3)), rng.randint(100, 1500)
    start, end = f"{start_ms} ms", f"{start_ms + rng.choice([200, 2000, 20_000])} ms"
    match kind:
        case "crash":
            return {"faults": [{"kind": kind, "hospital": affected, "at": start, "recover": end}]}
        case "partition":
            groups = [
                affected,
                [number for number in range(1, count + 1) if number not in affected],
            ]
            return {"faults": [{"kind": kind, "groups": groups, "start": start, "heal": end}]}
        case "loss":
            return {"network": {"loss": "15 %", "tcp": False, "retransmit": "never"}}
        case "poison":
            attack = {"attack": "sign-flip", "factor": 20}
            return {"faults": [{"kind": kind, "hospital": affected[0], **attack}]}
    return {}


def draw_design(kind, rng):
    training = {"scheme": "fedavg", "steps": 2, "baselines": "none"}
    rule = {"rules": [STAKE], "arguments": {"elects": kind == "election"}}
    match kind:
        case "sequential":
            return {"training": training | {"scheme": "sequential"}}
        case "sampling":
            return {"training": training | {"fraction": rng.choice(["40 %", "70 %"])}}
        case "proofs":
            return {"training": training, "proof": {"norm_bound": 1}}
        case "scores":
            return {"training": training, "combination": rule | {"scoring": STAKE}}
    return {"training": training, "combination": rule}


def draw_keys(seed):
    """Thirty consecutive seeds have every pair of an event and a design."""
    rng = Random(seed)
    count = rng.randint(5, 8)
    return {
        "scenario": "drawn",
        "seed": seed,
        "rounds": 4,
        "hospitals": count,
        "model": "logistic",
        "signature": "Ed25519",
        "protocol": {"name": rng.choice(["scp", "pbft"]), "voters": rng.choice([1, 3, 4, 4, 5])},
        **draw_design(DESIGNS[seed % len(DESIGNS)], rng),
        **draw_event(EVENTS[seed % len(EVENTS)], rng, count),
    }


def read_head(run):
    return json.loads((run / "run.json").read_text("utf-8"))["chain_head"]


@pytest.mark.campaign
@pytest.mark.soak
@pytest.mark.parametrize("seed", draw_seeds(tries(5, 60), len(DESIGNS)))
def test_drawn_voters_survive_a_kill_and_are_valid(tmp_path, seed):
    keys = draw_keys(seed)
    file = tmp_path / "drawn.yaml"
    file.write_text(json.dumps(keys))
    is_calm = EVENTS[seed % len(EVENTS)] in ("nothing", "poison")
    with allowed():
        scenario = parse(file.read_text(), file.name, tmp_path)
        whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "killed", 1 + seed % 3)
        resume(tmp_path / "killed")
        assert read_head(tmp_path / "killed") == read_head(whole.path)
        if is_calm:
            learned = learn_exactly(scenario, bootstrap(scenario))
            assert learned.accepted_count == whole.facts.accepted
            assert sha256(learned.model) == whole.reference.state.model.file
            # Verdicts may differ: a follower can take its seat after the others have decided.
            assert played(scenario, whole=False)[0] == played(scenario, whole=True)[0]
    assert whole.reference.state.ended
    assert not whole.reference.state.convicted
    if seed % 7 == 2:
        parallel = tclearn.run(file, tmp_path / "parallel", workers=2, allow_code=True)
        assert read_head(parallel.path) == read_head(whole.path)
    report = tclearn.audit(whole.path, level="L5", workers=1, allow_code=True)
    assert not report.findings
    assert report.judgement == "VALID", str(report)
