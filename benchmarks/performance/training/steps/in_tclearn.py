"""The round as a study with ``fidelity: learning`` runs it, with 100 images in G and no L."""

import json
import shutil
from functools import partial
from pathlib import Path
from typing import Final

from tclearn.config.user_code.permission import allow_code
from tclearn.fl.training.numerics import pin
from tclearn.loading.scenario import parse
from tclearn.osutil.allocator import reuse_freed_memory
from tclearn.simulation.coalition.fl_only import models_by_round
from tclearn.studies.execution.replication import found_coalition

from . import task

_MODELS: Final = {"MLP": {"kind": "mlp", "hidden": [100]}, "CNN": "cnn.py:Net"}
_COMBINATIONS: Final[dict[str, dict[str, object]]] = {
    "NNM": {"rules": ["nearest-neighbour-mixing", "trimmed-mean"]},
    "clipping": {
        "rules": ["centred-clipping"],
        "arguments": {"radius": task.RADIUS * task.LEARNING_RATE},
    },
}
_ATTACKS: Final[dict[str, dict[str, object]]] = {
    "NNM": {"attack": "a-little", "deviations": task.DEVIATIONS},
    "clipping": {"attack": "inner-product"},
}


def start(model: str, rule: str, client_count: int = task.CLIENTS) -> task.Round:
    """Found the coalition on the images in the current folder."""
    pin()
    reuse_freed_memory()
    allow_code(True)
    shutil.copy(Path(__file__).with_name("cnn.py"), ".")
    attackers = [*range(1, client_count + 1)][-task.ATTACKERS :]
    keys = {
        "scenario": "single-steps",
        "hospitals": client_count,
        "rounds": 5000,
        "data": {
            "source": task.IMAGES,
            "local_fraction": "0 %",
            "prepare": {"normalise": "channel"},
        },
        "model": _MODELS[model],
        "training": {
            "scheme": "fedavg",
            "steps": 1,
            "batch_size": task.BATCH_SIZE,
            "learning_rate": task.LEARNING_RATE,
            "client_momentum": task.MOMENTUM,
        },
        "validation": {"checks": []},
        "combination": {**_COMBINATIONS[rule], "declared_faulty": task.ATTACKERS},
        "faults": [{"kind": "poison", "hospital": attackers, **_ATTACKS[rule]}],
    }
    scenario = parse(json.dumps(keys), "single-steps.yaml", Path.cwd())
    return partial(next, models_by_round(scenario, found_coalition(scenario)))


if __name__ == "__main__":
    task.serve(start)
