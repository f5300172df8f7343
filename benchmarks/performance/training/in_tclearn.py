"""The training as a study with ``fidelity: learning`` runs it; writes the inputs for the peers."""

import sys
import time
from itertools import islice
from pathlib import Path
from typing import Final

import torch

from benchmarks.checkout import write_scenario
from tclearn.fl.models.model import as_module, as_tensors
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import models_by_round

from . import task

SCENARIO: Final = {
    "hospitals": task.HOSPITALS,
    "rounds": task.ROUNDS,
    "model": {"kind": "mlp", "hidden": [task.HIDDEN]},
    "training": {
        "scheme": "fedavg",
        "epochs": task.EPOCHS,
        "batch_size": task.BATCH_SIZE,
        "learning_rate": task.LEARNING_RATE,
    },
    "combination": {"rules": ["trimmed-mean"], "declared_faulty": task.ATTACKERS},
    # Hospitals still validate every model, but they accept it, as the peers do.
    "validation": {"epsilon_global": "100 %", "epsilon_local": "100 %"},
    "faults": [
        {
            "kind": "poison",
            "hospital": f"hospital-{n}",
            "attack": "sign-flip",
            "factor": task.FACTOR,
        }
        for n in range(task.HOSPITALS - task.ATTACKERS + 1, task.HOSPITALS + 1)
    ],
}


def main(folder: Path) -> None:
    """Train, and print the result."""
    scenario = load(str(write_scenario(folder, SCENARIO)))
    coalition = bootstrap(scenario)
    rounds = islice(models_by_round(scenario, coalition), task.ROUNDS)
    cpu_s = {model: time.process_time() for _, model in rounds}
    spec = coalition.plan.model

    def flat(model: bytes) -> torch.Tensor:
        parameters = as_module(spec, from_bytes(spec, model)).parameters()
        return torch.nn.utils.parameters_to_vector(parameters).detach()

    inputs = {
        "first": flat(coalition.first_model.file),
        "train": [as_tensors(spec, share.train) for share in coalition.cohort.shares],
        "test": as_tensors(spec, coalition.cohort.test_set),
    }
    torch.save(inputs, folder / task.INPUTS)
    task.report(folder, flat(list(cpu_s)[-1]), list(cpu_s.values()))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
