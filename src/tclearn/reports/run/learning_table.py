"""The table that describes a run's task, data, model and training."""

from collections.abc import Iterator

from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import abbreviate_names, describe_sides, percent, plural
from tclearn.formatting.parts import Table
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.sizes import Dimensions

from ..chain.branches import ChainTree

_MODELS = {
    "logistic": "one linear layer",
    "mlp": "a multilayer perceptron",
    "cnn": "a convolutional network",
    "unet": "a U-Net",
    "module": "a custom module",
}
_PARTITIONS = {
    "iid": "at random",
    "dirichlet": "with non-IID outcomes",
    "quantity": "in unequal shares",
    "by-site": "by site",
    "by-label": "in the order of their labels",
}
_OPTIMISERS = {"sgd": "SGD", "adam": "Adam", "adamw": "AdamW"}
_NAMES_MAX = 6


def learning_table(run: RunResult, tree: ChainTree | None) -> Table:
    """Describe the task, data, model and training, with their sizes if the run recorded them."""
    scenario = run.scenario
    sizes = run.facts.dimensions
    rows = (
        ("task", ", ".join(_describe_task(run))),
        ("data", _describe_data(scenario, sizes)),
        ("rows", _describe_rows(scenario, sizes)),
        ("model", _describe_model(scenario, sizes)),
        ("training", _describe_training(scenario, has_invitations=_has_invitations(tree))),
    )
    return Table(("", ""), rows, key="learning", title="Data and model")


def _describe_task(run: RunResult) -> Iterator[str]:
    scenario = run.scenario
    facts = run.facts
    if scenario.learns_policy:
        yield "a dosing policy"
        return
    yield scenario.task
    if facts.dimensions and scenario.task == "classification":
        yield f"{facts.dimensions.output_count} classes"
    if facts.performance and facts.performance.positive:
        yield f"of which {facts.performance.positive} is positive"
    if scenario.data.targets:
        yield f"predicting {abbreviate_names(scenario.data.targets, _NAMES_MAX)}"


def _describe_data(scenario: Scenario, sizes: Dimensions | None) -> str:
    data = scenario.data
    names = [item.name for item in data.files.values()] or [f"{data.source} (built in)"]
    words = [abbreviate_names(names, _NAMES_MAX)]
    if sizes is not None and len(sizes.input_shape) > 1:
        channels, *extents = sizes.input_shape
        words.append(f"{describe_sides(extents)}, {plural(channels, 'channel')}")
    elif sizes is not None:
        words += [plural(item, "feature") for item in sizes.input_shape]
    hospitals = plural(len(scenario.hospitals), "hospital")
    partition = _PARTITIONS.get(data.partition, "by a custom partition")
    return f"{', '.join(words)}; divided over {hospitals} {partition}"


def _describe_rows(scenario: Scenario, sizes: Dimensions | None) -> str:
    if sizes is not None and sizes.row_counts is not None:
        return ", ".join(f"{name} {count:,}" for name, count in sizes.row_counts.items())
    data = scenario.data
    test = "a given fold" if data.test else percent(data.test_fraction_ppm)
    local = f"L {percent(data.local_fraction_ppm)} of each hospital's"
    public = "given rows" if data.global_rows else percent(data.global_fraction_ppm)
    return f"G {public}, T {test}, {local}"


def _describe_model(scenario: Scenario, sizes: Dimensions | None) -> str:
    model = scenario.model
    words = _MODELS[model.kind]
    if model.kind == "mlp":
        words += f" with {' + '.join(map(str, model.hidden))} hidden units"
    return words if sizes is None else f"{words}; {sizes.parameter_count:,} parameters"


def _has_invitations(tree: ChainTree | None) -> bool:
    """Whether a custom rule chose who trains, in a ledger format where only those are drawn."""
    match [stored.block.core.body for stored in tree.branches[0].blocks] if tree else []:
        case [Genesis() as genesis, *rest] if genesis.format.draws_only_invited:
            return any(isinstance(body, ModelCandidate) and body.invited.trainers for body in rest)
    return False


def _describe_training(scenario: Scenario, *, has_invitations: bool) -> str:
    training = scenario.training
    who = "the next hospital in sequence" if training.scheme == "sequential" else "every hospital"
    if training.is_sampled:
        who = f"a sample of {percent(training.fraction_ppm)} of the hospitals"
    if has_invitations:
        who += " (unless the rule has invited fewer)"
    if training.loop is not None:
        return f"in each round, {who} runs a custom training loop"
    length = plural(training.steps, "step") if training.steps else plural(training.epochs, "epoch")
    batches = (
        "full batches" if training.batch_size == "all" else f"batches of {training.batch_size}"
    )
    momentum = f", client momentum {training.client_momentum:g}" if training.client_momentum else ""
    return (
        f"in each round, {who} trains for {length} with {_OPTIMISERS[training.optimizer]}, "
        f"learning rate {training.learning_rate:g}, {batches}{momentum}"
    )
