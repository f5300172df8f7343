"""A study runs what its labels say."""

import pytest

from tclearn.config.faults import Twin
from tclearn.simulation.adversaries.expansion import expand_faults
from tclearn.studies.definition.idle_axes import check_axes
from tclearn.studies.definition.theory import predict_cell
from tclearn.studies.errors import StudyError
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.running import run_study
from tests.support.studies import Here, planned
from tests.support.study_files import resolved_yaml

STUDY = "study: s\nscenario: {hospitals: 4, rounds: 1, training: fedavg}\nreplications: 2\n"
LATENCY = STUDY + "question: {kind: mean, of: latency_us}\n"
SCORE = STUDY + "question: {kind: mean, of: test_score}\n"
MASKED = "{protection: masking, proof.norm_bound: 1}"
LIMITED_STAR = str([[1, other, {"bandwidth": "1 Gbit/s"}] for other in (2, 3, 4)])


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (LATENCY + "sweep: {model.hidden: [[8], [64]]}", "round_us"),
        (
            LATENCY + f"sweep: {{a: {{plain: {{}}, pbft: {{protocol: pbft}}, masked: {MASKED}}}}}",
            "round_us",
        ),
        (SCORE + "fidelity: learning\nsweep: {ledger.witnesses: [2, 3]}", "fidelity: full"),
        (SCORE + "sweep: {training.decay_biases: [true, false]}", "weight_decay"),
        (SCORE + "sweep: {validation.conformal: [none, {}]}", "rounds"),
    ],
)
def test_an_axis_that_cannot_act_is_refused_unless_it_is_stored(tmp_path, text, advice):
    study = planned(text)
    with pytest.raises(StudyError, match=advice):
        run_study(study, tmp_path / "out", engine=Here())
    assert not (tmp_path / "out").exists()
    check_axes(planned(resolved_yaml(study.file)))


@pytest.mark.parametrize(
    "text",
    [
        STUDY + "question: {kind: mean, of: round_us}\nsweep: {model.hidden: [[8], [64]]}",
        SCORE + "sweep: {training.decay_biases: [true, false], training.weight_decay: [0, 0.1]}",
        SCORE + "sweep: {training.pipeline: [true, false]}",
        SCORE + "sweep: {protection: [{transport: none}, {transport: hybrid}]}",
        LATENCY + "sweep: {size: {small: {}, large: {hospitals: 7, model.hidden: [64]}}}",
    ],
)
def test_an_axis_that_acts_in_some_cell_is_accepted(text):
    check_axes(planned(text))


@pytest.mark.parametrize(
    ("sweep", "settings", "expected"),
    [
        ("network.retransmit: [1 s, 2 s]", (), {(True, 10**8)}),
        ("network.bandwidth: [unlimited, 1 Gbit/s]", (), {(True, None)}),
        ("network.bandwidth: [unlimited, 1 Gbit/s]", ("network.uplink=1 Mbit/s",), {(True, 10**6)}),
        ("n: {usual: {}, lan: {network.bandwidth: 1 Gbit/s}}", (), {(True, None)}),
        (f"n: {{usual: {{}}, limited: {{network.graph: {LIMITED_STAR}}}}}", (), {(True, None)}),
        ("network.tcp: [auto, false]", (), {(True, 10**8), (False, 10**8)}),
        ("n: {usual: {}, free: {network.uplink: unlimited}}", (), {(True, 10**8), (True, None)}),
        ("network.reordering: [0 %, 1 %]", ("network.tcp=false",), {(False, 10**8)}),
    ],
)
def test_an_axis_of_one_network_key_changes_nothing_else(sweep, settings, expected):
    study = planned(LATENCY + f"sweep: {{{sweep}}}", *settings)
    for each in (study, planned(resolved_yaml(study.file))):
        networks = [family.task.scenario.network for family in each.families]
        assert {(network.tcp, network.uplink_of("hospital-1")) for network in networks} == expected


@pytest.mark.parametrize(
    "sweep",
    [
        "network.reordering: [0 %, 1 %]",
        "network.order: [fifo, free]",
        "network.retransmit: [1 s, never]",
        "network: [{reordering: 0 %}, {reordering: 5 %}]",
        "n: {reset: {network: {}}, free: {network.order: free}}",
    ],
)
def test_an_axis_against_tcp_is_refused_but_a_stored_one_keeps_tcp_off(tmp_path, sweep):
    study = planned(LATENCY + f"sweep: {{{sweep}}}")
    with pytest.raises(StudyError, match=r"network\.tcp"):
        run_study(study, tmp_path / "study", engine=Here())
    assert not (tmp_path / "study").exists()

    stored = planned(resolved_yaml(study.file))
    assert {family.task.scenario.network.tcp for family in stored.families} == {False}


@pytest.mark.parametrize("protocol", ["pbft", "scp"])
def test_a_split_has_as_many_twins_as_its_label_and_forks_as_theory_says(tmp_path, protocol):
    text = "study: s\nfaulty: {count: all, fault: split}\nquestion: {kind: rate, of: fork}\n"
    settings = "hospitals=7", "rounds=1", "time_limit=1 min", "replications=1"
    study = planned(text, *settings, f"protocol={protocol}")
    cells = list(study.families[0].cells())
    for cell in cells:
        faults = expand_faults(build_scenario(cell.task, 1)).faults
        assert sum(isinstance(fault, Twin) for fault in faults) == cell.axes["faulty"]
    rows = run_study(study, tmp_path, engine=Here()).iter_replications()
    forks = [row["agreement"] == "violated" for row in rows]
    assert forks == [False, False, False, True, True, True, False]
    assert [predict_cell(cell) for cell in cells] == forks


@pytest.mark.parametrize(
    ("scenario", "expected"),
    [("{}", 0), ("{data: breast-cancer}", 0), ("{data: {local_fraction: 10 %}}", 100_000)],
)
def test_cells_with_and_without_privacy_train_on_the_same_patients(scenario, expected):
    study = planned(
        f"study: s\nscenario: {scenario}\nsweep: {{privacy: [none, {{epsilon: 8}}]}}\n"
        "question: {kind: mean, of: test_score}"
    )
    for each in (study, planned(resolved_yaml(study.file))):
        fractions = [family.task.scenario.data.local_fraction_ppm for family in each.families]
        assert fractions == [expected, expected]


@pytest.mark.parametrize(
    ("sweep", "expected"),
    [
        ("p: {plain: {data: {}}, private: {privacy: {epsilon: 8}}}", [0, 0]),
        ("p: {plain: {}, private: {privacy.epsilon: 8, data.local_fraction: 10 %}}", [25, 10]),
        ("privacy: [none, {epsilon: 8}], data.local_fraction: [10 %, auto]", [10, 25, 10, 0]),
    ],
)
def test_only_an_axis_that_names_the_local_fraction_varies_it(sweep, expected):
    study = planned(f"{SCORE}sweep: {{{sweep}}}")
    for each in (study, planned(resolved_yaml(study.file))):
        sections = [family.task.scenario.data for family in each.families]
        assert [data.local_fraction_ppm / 10_000 for data in sections] == expected


@pytest.mark.parametrize(
    ("scenario", "points", "expected"),
    [
        ("{}", "plain: {}, dp: {privacy.epsilon: 8}", [0, 0]),
        ("{}", "plain: {privacy: none}, dp: {privacy: {epsilon: 8}}", [0, 0]),
        ("{privacy: {epsilon: 8}}", "plain: {privacy: none}, dp: {}", [0, 0]),
        ("{}", "longer: {rounds: 3}, dp: {privacy.epsilon: 8}", [0, 0]),
        ("{validation.epsilon_local: 1 %}", "plain: {}, dp: {privacy.epsilon: 8}", [0, 0]),
        # A defence that needs the local validation sets keeps them.
        ("{}", "recall: {recall: {}}, dp: {privacy.epsilon: 8}", [250_000, 0]),
        ("{}", "strict: {validation.epsilon_local: 1 %}, dp: {privacy.epsilon: 8}", [250_000, 0]),
    ],
)
def test_labels_with_and_without_privacy_train_on_the_same_patients(scenario, points, expected):
    study = planned(
        f"study: s\nscenario: {scenario}\nsweep: {{defence: {{{points}}}}}\n"
        "question: {kind: mean, of: test_score}"
    )
    assert [family.task.scenario.data.local_fraction_ppm for family in study.families] == expected
