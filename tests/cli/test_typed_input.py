"""Options, delays and graphs as people type and export them."""

import json
import re

import networkx as nx
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.config.errors import ScenarioError
from tclearn.config.networks.delay_files import read_delays
from tclearn.config.networks.network_files import read_graph
from tclearn.config.schema.units import parse_bandwidth, parse_duration, parse_fraction
from tclearn.config.source import open_document
from tclearn.loading.data import read_data
from tclearn.loading.scenario import load, parse
from tests.support.program import called, one_object


@pytest.mark.parametrize(
    ("read", "texts", "value"),
    [
        (parse_duration, ["500 \u00b5s", "500\u03bcs", ".5 ms", "0,500 msec", "5e-4 s"], 500),
        (parse_duration, ["1,5 s", " 1.5\u00a0s", "1.5  seconds", "1.500,0 MS"], 1_500_000),
        (parse_fraction, ["5%", "5\u202f%", "0.05", "0,05", "5,0 %", "5e-2"], 50_000),
        (parse_bandwidth, ["20 Mbps", "20 Mbit", "20Mb/s", "20000 Kbit/s"], 20_000_000),
    ],
)
def test_spellings_of_a_quantity(read, texts, value):
    assert {read(text) for text in texts} == {value}


@pytest.mark.parametrize(
    ("read", "text", "advice"),
    [
        (parse_duration, "2 m", "'min' or 'ms'?"),
        (parse_duration, "500 ns", "known units: us, ms"),
        (parse_duration, "1,500 ms", "may be 1.500 or 1500"),
        (parse_bandwidth, "20 MB/s", "write 160 Mbit/s"),
        (parse_bandwidth, "1 Tbit/s", "known units: bit/s"),
        (parse_fraction, "5", "from 0 to 1"),
    ],
)
def test_advice_never_changes_the_size_of_a_quantity(read, text, advice):
    with pytest.raises(ScenarioError, match=re.escape(advice)):
        read(text)


@pytest.mark.parametrize(
    "text",
    [
        "delay (s)\n0.0125\n1.2",
        "Delay [sec]\n0,0125\n1,2",
        "delay in seconds\n0.0125\n1200 ms",
        "delay, s\n0.0125\n1.2",
        "sep=,\ndelay, s\n0.0125\n1.2",
        "Ghent | May\n12.5\n1200",
        "rtt_us\n25000\n2400000",
        "latencyNs\n12500000\n1200000000",
        "# delay (s)\n1.25e-02\n1.2e+00",
        "Pings of May\n\ndelay\ns\n0.0125\n1.2",
        'sep=,\n"delay (ms)",\n"12.5",\n"1,200.0",\n,\n',
        ",delay_s\n0,0.0125\n1,1.2",
        "host;delay (s);note\nghent;0,0125;ok\nliege;1,2;",
    ],
)
def test_delays_have_the_unit_of_their_heading(tmp_path, text):
    (tmp_path / "x.csv").write_text(text)
    assert read_delays(tmp_path / "x.csv") == (12_500, 1_200_000)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("delay (ticks)\n1", "in the heading: expected a unit of duration, found 'ticks'"),
        ("delay\n#N/A\n1", ":2: the delay is missing ('#N/A')"),
        ("a,b\n1,2", "expected one column named delay, found a, b"),
        ("host,delay\na,1,5", "found 3 cells, expected 2"),
        ("delay\nabout 5\n1", ":2: expected a delay"),
        ("delay\n12,5\n1.200", ":3: '1.200' may be 1.200 or 1200"),
    ],
)
def test_unclear_delays_are_refused(tmp_path, text, cause):
    (tmp_path / "x.csv").write_text(text)
    with pytest.raises(ScenarioError, match=re.escape(cause)):
        read_delays(tmp_path / "x.csv")


@settings(deadline=None)
@given(st.lists(st.sampled_from([*'\n\n,;"#.-e19 \0', "delay", "(s)", "N/A"])).map("".join))
def test_any_file_of_delays_is_read_or_refused(tmp_path_factory, text):
    path = tmp_path_factory.getbasetemp() / "any.csv"
    path.write_text(text)
    try:
        delays = read_delays(path)
    except ScenarioError:
        return
    assert min(delays) >= 0


def only_link(path):
    (edge,) = read_graph(path, ["ghent", "liege"])
    return edge.link.latency.value_us, edge.link.loss_ppm, edge.link.bandwidth_bits_per_s


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252", "utf-16"])
@pytest.mark.parametrize(
    "attributes",
    [
        {"delay (s)": 0.025, "loss (%)": 1, "bandwidth (Mbit/s)": 20},
        {"latency_us": 25_000, "packet_loss": 0.01, "bandwidth_mbps": 20},
        {"Latency": "25,0", "loss": "1\u00a0%", "bandwidth": "20 Mbps"},
    ],
)
def test_names_and_units_in_graphml(tmp_path, attributes, encoding):
    graph = nx.Graph([("ghent ", "Liège", attributes)])
    nx.write_graphml_xml(graph, tmp_path / "x.graphml", encoding=encoding)
    assert only_link(tmp_path / "x.graphml") == (25_000, 10_000, 20_000_000)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    ("name", "text"),
    [
        (
            "x.graphml",  # without a declaration or a namespace
            (
                '\n<graphml><key id="l" for="edge" attr.name="latency" attr.type="int"/><graph>'
                '<node id="ghent"/><node id="Liège"/><edge source="ghent" target="Liège">'
                '<data key="l">25</data></edge></graph></graphml>'
            ),
        ),
        (
            "x.gml",
            (
                'graph [ node [ id 0 label "ghent" ] node [ id 1 label "Liège" ]\n'
                "edge [ source 0 target 1 latency 25 ] ]"
            ),
        ),
    ],
    ids=["graphml", "gml"],
)
def test_a_graph_typed_by_hand_is_read_as_windows_saves_it(tmp_path, name, text, encoding):
    (tmp_path / name).write_text(text, encoding, newline="\r\n")
    assert only_link(tmp_path / name) == (25_000, None, None)


@pytest.mark.parametrize(
    ("declared", "saved"), [("utf-8", "utf-16"), ("utf-16", "utf-8"), ("gbk", "gbk")]
)
def test_graphml_is_unicode_or_else_in_its_declared_encoding(tmp_path, declared, saved):
    text = "".join(nx.generate_graphml(nx.Graph([("ghent", "?", {"latency": 25})])))
    text = f'<?xml version="1.0" encoding="{declared}"?>{text.replace("?", "Liège")}'
    (tmp_path / "x.graphml").write_text(text, saved)
    assert only_link(tmp_path / "x.graphml") == (25_000, None, None)


@pytest.mark.parametrize("declared", ["x", "utf-8"])
def test_graphml_in_an_unknown_encoding_is_refused(tmp_path, declared):
    text = f'<?xml version="1.0" encoding="{declared}"?><graphml id="Liège"/>'
    (tmp_path / "x.graphml").write_text(text, "cp1252")
    with pytest.raises(ScenarioError, match="not GRAPHML"):
        only_link(tmp_path / "x.graphml")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_scenario_loses_its_byte_order_mark(tmp_path, encoding):
    text = "scenario: x\ndescription: Liège\n"
    (tmp_path / "x.yaml").write_bytes(f"\ufeff{text}".encode(encoding))
    assert open_document(tmp_path / "x.yaml").text == text


@pytest.mark.parametrize("scope", ['for="all"', ""])
def test_a_graphml_default_for_all_applies_to_edges(tmp_path, scope):
    (tmp_path / "x.graphml").write_text(
        f'<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><key id="l" {scope} '
        'attr.name="latency" attr.type="double"><default>25</default></key><graph>'
        '<node id="ghent"/><node id="liege"/><edge source="ghent" target="liege"/>'
        "</graph></graphml>"
    )
    assert only_link(tmp_path / "x.graphml") == (25_000, None, None)


def test_a_graph_of_shadow(tmp_path):
    (tmp_path / "x.gml").write_text(
        """graph [ directed 0
        node [ id 0 label "ghent" host_bandwidth_up "100 Mbit" host_bandwidth_down "1 Gbit" ]
        node [ id 1 label "liege" ]
        edge [ source 0 target 0 latency "1 ms" packet_loss 0.0 ]
        edge [ source 0 target 1 latency "25 ms" jitter "0 ms" packet_loss 0.01 ] ]"""
    )
    assert only_link(tmp_path / "x.gml") == (25_000, 10_000, 100_000_000)


def test_a_trust_graph_and_options_typed_by_hand(tmp_path):
    trusted = {"t": 3.0, "v": ["ghent ", "Lie\u0300ge", "lyon", "Kolin"]}
    nodes = [{"node": name, "qset": trusted} for name in ("ghent", "Liège", "lyon")]
    nodes += [{"node": "koln", "name": "Köln, Inc.", "qset": {}}, {"node": "new", "qset": {}}]
    file = tmp_path / "nodes.JSON"
    file.write_text(json.dumps(nodes))
    for without in ("koln, new,", "Ko\u0308ln, Inc. "):
        status, out, _ = called("quorums", file, "--without", without, "--chance", "0.01", "--json")
        assert status == 0
        assert one_object(out)["core"] == ["Liège", "ghent", "lyon"]
        assert "koln" in one_object(out)["failed"]
    for options in ((), ("--only", "split")):
        assert "(1): 'Kolin' (did you mean 'koln'?)" in called("quorums", file, *options)[1]
    suggest = ("quorums", "suggest", "--survive", "1", "--organisations")
    assert called(*suggest, "3, 3, 3") == called(*suggest, "3,3,3")


def test_a_scenario_from_windows_with_settings_typed_by_hand(tmp_path):
    (tmp_path / "PING.CSV").write_text("delay\n5", "utf-16")
    (tmp_path / "x.yaml").write_text(
        "scenario: x\ndescription: 20\u00a0% fail\ndata: {source: x.Csv, label: y}\n"
        "network: {latency: {distribution: empirical, file: PING.CSV}}",
        "utf-16",
    )
    for cell, value in (("1.200", 1200), ("1.300", 1300)):  # a changed file is read again
        (tmp_path / "x.Csv").write_text("x;y\n" + f"{cell};0\n701;1\n" * 10)
        scenario = load(tmp_path / "x.yaml", ["rounds = 3", "data.decimal=,"])
        assert (scenario.rounds, read_data(scenario.data).measurements[0, 0]) == (3, value)


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("rounds = 3", "expected 'key: value', found '='"),
        ("rounds:\u00a03", "found a no-break space"),
        ("protocol: {vote_timeout: 1,5 s}", "write a decimal point"),
        ("data: {source: clinics, label: y}", "unknown data set 'clinics'"),
        ("data: {source: {a: a.ods}, label: y}", "save it as .csv"),
    ],
)
def test_a_typing_error_is_reported_by_its_cause_alone(line, cause):
    with pytest.raises(ScenarioError, match=rf"^x.yaml:2: .*{re.escape(cause)}.*\Z"):
        parse(f"scenario: x\n{line}\nseed: 1\n", "x.yaml")


def test_a_hospital_that_a_latency_matrix_spells_otherwise_is_named(tmp_path):
    sites = ["Melbourne", "Paris", "Rome", "NewYork"]
    rows = [",".join(["ms", *sites]), *(f"{site},9,9,9,9" for site in sites)]
    (tmp_path / "m.csv").write_text("\n".join(rows))
    keys = "hospitals: [paris, rome, new-york]\nnetwork: {latencies: m.csv}"
    (tmp_path / "s.yaml").write_text(f"scenario: s\n{keys}")
    status, _, error = called("run", tmp_path / "s.yaml", "--out", tmp_path / "run")
    assert (status, "'newyork'" in error, "Melbourne" in error) == (2, True, False)


def test_a_rule_that_gets_too_few_updates_names_the_sampling(tmp_path):
    keys = "training: {scheme: fedavg, fraction: 50%}\n"
    keys += "combination: {rules: [krum], declared_faulty: 2}"
    (tmp_path / "s.yaml").write_text(f"scenario: s\nhospitals: 10\n{keys}")
    _, _, error = called("run", tmp_path / "s.yaml", "--out", tmp_path / "run")
    assert "training.fraction samples 5 of the 10" in error
