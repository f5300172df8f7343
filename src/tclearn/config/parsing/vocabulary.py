"""What people write in a first scenario, and what tclearn calls it; for error messages only.

An entry lists its words in lower case, separated by spaces. Keys have underscores, and values have
hyphens.
"""

from collections.abc import Mapping
from typing import Final

KEY_SYNONYMS: Final[Mapping[str, str]] = {
    "scenario": "name id title experiment",
    "hospitals": "hospital clients nodes sites participants parties peers members",
    "hospital": "hospitals client clients node nodes site sites target targets who attackers",
    "rounds": "iterations communication_rounds global_rounds",
    "seed": "random_seed random_state",
    "data": "dataset data_set",
    "source": "name dataset file path csv",
    "partition": "split distribution",
    "label": "target outcome",
    "test_fraction": "test_size",
    "fraction": "clients_per_round hospitals_per_round client_fraction fraction_fit participation",
    "kind": "type name fault architecture",
    "name": "type kind",
    "attack": "type method strategy",
    "hidden": "layers hidden_layers hidden_size units",
    "learning_rate": "lr",
    "epochs": "local_epochs",
    "batch_size": "batch",
    "graph": "topology",
    "latency": "delay",
    "loss": "packet_loss drop_rate",
    "quorum": "threshold",
    "validators": "hospitals members nodes peers",
    "rules": "rule method",
    "norm_bound": "bound max_norm clip",
    "factor": "scale strength",
    "groups": "hospital hospitals nodes sides between",
    "start": "at from begin time",
    "heal": "end until to stop duration",
    "at": "start time when round at_round from_round",
    "recover": "end until restart duration until_round",
    "from_round": "round rounds at_round start_round start from",
    "until_round": "end_round to_round end until",
    "replications": "seeds runs repeats repetitions trials",
    "of": "measure metric",
}
"""The other words for each key."""

VALUE_SYNONYMS: Final[Mapping[str, str]] = {
    "scp": "fba fbas stellar federated-byzantine-agreement",
    "pbft": "bft",
    "fedavg": "federated-averaging parallel",
    "dirichlet": "non-iid noniid",
    "by-label": "sorted shards pathological",
    "logistic": "linear logreg logistic-regression",
    "mlp": "nn neural-network dense",
    "poison": "malicious attack attacker adversary data-poisoning model-poisoning",
    "equivocate": "byzantine",
    "crash": "offline down dropout failure outage",
    "partition": "network-partition netsplit",
    "split": "fork",
    "delay": "slow straggler",
    "label-flip": "label-flipping flip-labels",
    "sign-flip": "sign-flipping",
    "gaussian": "noise random",
    "a-little": "alie a-little-is-enough",
    "inner-product": "ipm",
    "ML-DSA-65": "dilithium ml-dsa",
    "he-threshold": "he fhe bfv ckks homomorphic encryption encrypted homomorphic-encryption",
    "complete": "full mesh fully-connected",
    "test_score": "accuracy acc test-accuracy score",
    "test_auroc": "auc auroc roc-auc",
    "final_loss": "loss",
}
"""The other words for each value."""

FAULT_EXAMPLES: Final[Mapping[str, str]] = {
    "poison": "{kind: poison, hospital: [1, 2], attack: sign-flip}",
    "crash": "{kind: crash, hospital: 3, at: 1 s, recover: 3 s}",
    "partition": "{kind: partition, groups: [[1, 2], [3, 4]], start: 1 s, heal: 3 s}",
    "delay": "{kind: delay, hospital: 3, extra: 200 ms}",
}
"""A whole fault of each common kind."""

ATTACK_EXAMPLES: Final[Mapping[str, str]] = {
    "missed-class": "{kind: poison, hospital: 1, attack: missed-class, missed: '1', called: '0'}",
    "backdoor": "{kind: poison, hospital: 1, attack: backdoor, trigger: {age: 3}, called: '0'}",
}
"""A whole fault for each attack that has required keys of its own."""

FALSE_FRIENDS: Final[Mapping[str, tuple[str, str]]] = {
    "label-flip": (
        "from to source target source_class target_class source_label target_label",
        (
            "'label-flip' shifts all classes, and its rounds are 'from_round' and 'until_round'; "
            f"to relabel one class, write {ATTACK_EXAMPLES['missed-class']}"
        ),
    ),
    "crash": (
        "round rounds at_round from_round until_round start_round end_round to_round",
        (
            f"a crash takes times, as in {FAULT_EXAMPLES['crash']}; "
            "for an outage in rounds, use a 'partition'"
        ),
    ),
}
"""By kind of fault or attack: the keys for which the nearest name would mislead, and the advice."""

OFF_LINES: Final[Mapping[str, str]] = {"validation": "validation: {checks: []}"}
"""The line that turns off a section which `none` does not remove."""

_QUORUM_SETS: Final = "{default: {threshold: 3, validators: [1, 2, 3, 4]}}"
_REGIONS: Final = "{preset: europe}"

NESTED_EXAMPLES: Final[Mapping[tuple[str, str], str]] = {
    ("protocol", "quorum_sets"): _QUORUM_SETS,
    ("network", "regions"): _REGIONS,
}
"""A short valid value of each inner section whose form is hard to guess."""

QUORUM_SET_EXAMPLE: Final = (
    "{threshold: 2, validators: [1], inner_sets: [{threshold: 2, validators: [2, 3, 4]}]}"
)
"""A quorum set with both kinds of entry."""

COMPANIONS: Final[Mapping[str, str]] = {
    "partition: dirichlet": "alpha: 0.5",
    "partition: quantity": "alpha: 0.5",
    "graph: random-regular": "degree: 4",
    "level: hospital": "epsilon: 8",
    "level: patient": "epsilon: 8",
    "level: record": "epsilon: 8",
}
"""The other key that a value needs in its section."""

QUESTION_EXAMPLES: Final[Mapping[str, str]] = {
    "accuracy": "{kind: mean, of: test_score}",
    "fork": "{kind: threshold, of: agreement, adversaries: portfolio}",
    "halt": "{kind: threshold, of: termination}",
}
"""The question of a study that a single word stands for."""

COUNT_WORDS: Final = frozenset({"count", "number", "n", "fraction", "share", "percent"})
"""Keys by which people say how many hospitals have a fault, instead of naming them."""

FAULTY_ADVICE: Final = (
    "write numbers of hospitals as faulty: {count: [1, 2]}, or the probability that each is faulty "
    "as faulty: {chance: 30 %}"
)
"""What a study writes instead of one of these keys."""

SECTION_EXAMPLES: Final[Mapping[str, str]] = {
    "admission": "{}",
    "combination": "{rules: [median]}",
    "data": "breast-cancer",
    "faults": f"[{FAULT_EXAMPLES['poison']}]",
    "model": "logistic",
    "privacy": "{level: record, epsilon: 8}",
    "proof": "{norm_bound: 10}",
    "protection": "{aggregation: masking}",
    "protocol": "scp",
    "selection": "{}",
}
"""A short valid value of each common section."""

TOPICS: Final[Mapping[str, str]] = {
    f"faults: [{FAULT_EXAMPLES['poison']}]": "malicious byzantine faulty dishonest attack attacker "
    "adversary adversaries poison poisoning poisoner",
    f"faults: [{FAULT_EXAMPLES['crash']}]": "crash crashes failure dropout offline outage",
    f"faults: [{FAULT_EXAMPLES['partition']}]": "partition",
    f"faults: [{FAULT_EXAMPLES['delay']}]": "straggler",
    "validation: {score: accuracy}": "accuracy",
    "protocol: scp": "consensus fba scp",
    f"protocol: {{quorum_sets: {_QUORUM_SETS}}}": "slice",
    f"network: {{regions: {_REGIONS}}}": "region location",
    "selection: {}": "defence defense",
    "protection: {aggregation: masking}": "secure secagg masking",
    "protection: {aggregation: he-threshold}": "encryption encrypt encrypted homomorphic fhe",
    "combination: {rules: [median]}": "aggregation aggregator",
    "privacy: {level: record, epsilon: 8}": "dp differential",
    "proof: {norm_bound: 10}": "zk zkp knowledge",
    "data: {partition: dirichlet, alpha: 0.5}": "iid noniid heterogeneity",
}
"""The line to write instead of a key that contains one of these words, or its plural."""
