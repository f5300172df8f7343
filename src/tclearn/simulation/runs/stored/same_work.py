"""Decides whether two scenarios compute the same, so that stored work can be resumed.

Runs, studies and thresholds count two scenarios as the same if they have the same settings, files
and pretrained weights. Files count by their content.
Descriptions and expectations don't count, and neither does the salt that a stored run draws.
The modules that custom code imports from elsewhere count too, but only while work is resumed.
"""

import json
from dataclasses import replace
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.schema.models import ModuleModel
from tclearn.config.user_code.plugin_dependencies import describe_dependencies, find_changed
from tclearn.config.user_code.plugins import read_sources
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.formatting.humanize import printable
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.versions import CURRENT
from tclearn.loading.scenario import committed_scenario_digest, iter_files

from .recorded import private_lists

_LABEL: Final = "tclearn/work-identity/v1"


def digest_work(scenario: Scenario, weights: bytes) -> Digest:
    """Hash the settings, files and weights that decide whether stored work fits a scenario.

    `weights` is the result of `digest_weights`.

    Raises:
        ScenarioError: A file of the scenario cannot be read.
    """
    unsalted = scenario.model_copy(update={"salt": None})
    settings = committed_scenario_digest(unsalted, CURRENT.number)
    lists = list(private_lists(scenario)) if scenario.withdraw else []
    return digest(_LABEL, [settings, scenario.data.semantics, lists, weights])


def digest_weights(scenario: Scenario) -> bytes:
    """Build a custom model, and return the digest of its first and frozen weights; else empty.

    Only the model's code knows which files it loads.

    Raises:
        Error: The data cannot be read, or the model cannot be built.
    """
    if not isinstance(scenario.model, ModuleModel):
        return b""
    from tclearn.fl.models.frozen import frozen_digest  # loads torch
    from tclearn.fl.training.numerics import pin
    from tclearn.loading.data import split_cohort

    from ...coalition.learning.architecture import build_architecture
    from ...coalition.learning.setup.planning import make_first_file

    pin()
    model = build_architecture(scenario, split_cohort(scenario))
    model = replace(model, has_moments=scenario.training.server is not None)
    return sha256(make_first_file(scenario.seed, model)) + (frozen_digest(model) or b"")


def check_dependencies(scenario: Scenario) -> None:
    """Check that the modules which custom code imports are unchanged since the run began.

    A new run records them as the first entry of its cache for resuming. The record is thus lost
    only together with the work that it describes.

    Raises:
        StoreError: The kept work was computed with other modules.
    """
    from tclearn.fl.kept_work import Form, remember  # loads torch

    # Small parts stay in the log, whereas one large part would be a file that can be lost alone.
    form: Form[dict[str, str]] = Form(
        lambda described: [json.dumps(item).encode() for item in described.items()],
        lambda parts: dict(map(json.loads, parts)),
    )
    now = describe_dependencies(read_sources(str(file) for _, file in iter_files(scenario)))
    changed = find_changed(remember(form, lambda: ["dependencies"], lambda: now), now)
    if found := [name for name in changed if name in now]:
        raise StoreError(
            f"its code imports {printable(found[0])}, which has changed since the run began; "
            "restore that module, or start a new run"
        )
    if changed:
        raise StoreError(
            f"its code imports {printable(changed[0])}, which is no longer found; "
            "install that module, or add its folder to PYTHONPATH"
        )


def digest_recorded_weights(scenario: Scenario, genesis: Genesis) -> bytes:
    """What `digest_weights` gave when a run began, whatever its files hold now."""
    if not isinstance(scenario.model, ModuleModel):
        return b""
    return genesis.model.file + (genesis.frozen or b"")
