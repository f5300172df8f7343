"""The round with ByzFL's server, clients and attacker.

`bare` has ready tensors, scores nothing, and gets tclearn's kernels and allocator. Otherwise it
runs as in ByzFL's benchmark, which converts each image and scores 22,000 in every 50th round.
"""

import sys
from functools import partial
from importlib import import_module
from types import ModuleType
from typing import Any, Final

import numpy as np
import torch
from PIL import Image
from torch.utils.data import DataLoader, TensorDataset

from tclearn.fl.training.numerics import choose_kernels
from tclearn.osutil.allocator import reuse_freed_memory

from . import task

_HONEST: Final = task.CLIENTS - task.ATTACKERS
_SCORED_PER_ROUND: Final = 22_000 // 50
_MODELS: Final = {"MLP": "fc_mnist", "CNN": "cnn_mnist"}


class _ConvertedImages(TensorDataset):
    """Converts each image through PIL when it is read, with less work than torchvision does."""

    def __getitem__(self, row: int) -> tuple[torch.Tensor, torch.Tensor]:
        images, labels = self.tensors
        image = Image.fromarray(images[row, 0].numpy())
        return _scale(torch.from_numpy(np.array(image))[None]), labels[row]


def _scale(images: torch.Tensor) -> torch.Tensor:
    return images.float().div_(255).sub_(0.1307).div_(0.3081)


def _make_loader(images: torch.Tensor, labels: torch.Tensor, *, is_bare: bool) -> DataLoader[Any]:
    if not is_bare:
        return DataLoader(_ConvertedImages(images, labels), task.BATCH_SIZE, shuffle=True)
    batches = [*torch.randperm(len(labels)).view(-1, task.BATCH_SIZE)]
    return DataLoader(TensorDataset(_scale(images), labels), None, sampler=batches)


def _describe(name: str, **parameters: float) -> dict[str, object]:
    return {"name": name, "f": task.ATTACKERS, "parameters": {"f": task.ATTACKERS, **parameters}}


def start(byzfl: Any, model: str, rule: str, *, is_bare: bool) -> task.Round:
    """Set up the training on the images in the current folder."""
    torch.manual_seed(0)
    with np.load(task.IMAGES) as file:
        images = torch.from_numpy(file["train_images"]).view(task.CLIENTS, -1, 1, 28, 28)
        labels = torch.from_numpy(file["train_labels"]).view(task.CLIENTS, -1)
    if rule == "clipping":
        rules = [_describe("CenteredClipping", tau=task.RADIUS)]
        attack = _describe("SignFlipping")
    else:
        rules = [_describe("NNM"), _describe("TrMean")]
        # ByzFL's standard deviation has Bessel's correction.
        attack = _describe("ALittleIsEnough", tau=task.DEVIATIONS * (1 - 1 / _HONEST) ** 0.5)

    scored = _ConvertedImages(images[0, :_SCORED_PER_ROUND], labels[0, :_SCORED_PER_ROUND])
    common = {"model_name": _MODELS[model], "device": "cpu"}
    server_settings = {
        "optimizer_name": "SGD",
        "learning_rate": task.LEARNING_RATE,
        "learning_rate_decay": 1.0,
        "milestones": [],
        "weight_decay": 0.0,
        "pre_agg_list": rules[:-1],
        "aggregator_info": rules[-1],
        "test_loader": DataLoader(scored, 128),
    }
    client_settings = {
        "loss_name": "NLLLoss",
        "LabelFlipping": False,
        "nb_labels": 10,
        "momentum": task.MOMENTUM,
        "store_per_client_metrics": not is_bare,
    }
    server = byzfl.Server(common | server_settings)
    attacker = byzfl.ByzantineClient(attack)
    clients = []
    for number in range(_HONEST):
        loader = _make_loader(images[number], labels[number], is_bare=is_bare)
        clients.append(byzfl.Client({**common, **client_settings, "training_dataloader": loader}))

    def play_round() -> None:
        state = server.get_dict_parameters()
        for client in clients:
            client.set_model_state(state)
            client.compute_gradients()
        sent = [client.get_flat_gradients_with_momentum() for client in clients]
        server.update_model_with_gradients(sent + attacker.apply_attack(sent))
        if not is_bare:
            server.compute_test_accuracy()

    return play_round


def main(installation: str, mode: str) -> None:
    """Time rounds on request."""
    is_bare = mode == "bare"
    if is_bare:
        choose_kernels()
        reuse_freed_memory()
    sys.path.append(installation)
    sys.modules["byzfl.benchmark"] = ModuleType("benchmark")  # it would need torchvision
    task.serve(partial(start, import_module("byzfl"), is_bare=is_bare))


if __name__ == "__main__":
    main(*sys.argv[1:])
