"""Runs whose records arrive in blocks, and their audit with the data."""

from hypothesis import strategies as st

from tclearn.analysis.replay.audit import add_replay_findings
from tclearn.ledger.audit import AuditOptions, Level, audit_run
from tclearn.loading.scenario import parse
from tclearn.simulation.runs.stored.walk import walk

SCENARIO = """
scenario: records
rounds: 6
hospitals: 4
signature: Ed25519
data: {source: ageing, arrivals: {rounds_per_year: 2, first: 40 %}}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, learning_rate: 0.05, baselines: none}
withdraw: [{patients: 20 %, from_round: 5}]
"""
LIST = "hospitals/hospital-1/records.json"


def scenario(*changes):
    return parse(SCENARIO, "records.yaml", overrides=changes)


def steps_of(path):
    return list(walk(path / "ledger" / "hospital-1"))


def audit_with_data(path):
    options = AuditOptions(Level.L5)
    return add_replay_findings(audit_run(path, options), path, options, lambda *_: None, None)


JSON = st.recursive(
    st.none() | st.integers() | st.text(max_size=3),
    lambda inner: (
        st.lists(inner, max_size=2) | st.dictionaries(st.text(max_size=2), inner, max_size=2)
    ),
    max_leaves=4,
)
