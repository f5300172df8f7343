"""The operations of a model, against counts by hand and against torch's counter."""

import pytest
import torch
from torch import nn

from tclearn.fl.models.cnn import convolutions
from tclearn.fl.models.model import ModelSpec, describe_net
from tclearn.fl.models.net_building import build_net
from tclearn.fl.models.operations import Operations, count_any, count_built_in
from tclearn.fl.models.unet import UNet


def counted(make, shape, outputs=(2,)):
    return count_any(build_net("net", make, shape, outputs))


@pytest.mark.parametrize(
    ("make", "shape", "outputs"),
    [
        (lambda: convolutions((3, 9, 14), (4, 8), 2), (3, 9, 14), (2,)),
        (lambda: convolutions((12, 50), (4, 8), 2), (12, 50), (2,)),
        (lambda: UNet((1, 6, 8, 5), (2, 4), 3, "batch"), (1, 6, 8, 5), (3, 6, 8, 5)),
    ],
)
def test_built_in_nets_are_counted_as_torch_counts_them(make, shape, outputs):
    net = build_net("net", make, shape, outputs)
    assert count_built_in(describe_net(net)) == count_any(net)


def test_a_perceptron_is_counted_like_its_module():
    module = counted(lambda: nn.Sequential(nn.Linear(30, 16), nn.Linear(16, 2)), (30,))
    assert count_built_in(ModelSpec("mlp", 30, 2, (16,))) == module == Operations(1024, 2112)


def test_a_frozen_backbone_costs_its_forward_pass_and_groups_save_work():
    def make(frozen):
        depthwise = nn.Conv2d(8, 8, 3, groups=8).requires_grad_(not frozen)
        return nn.Sequential(depthwise, nn.Flatten(), nn.Linear(32, 2))

    backbone, head = 2 * 8 * 9 * 4, 2 * 32 * 2
    assert counted(lambda: make(True), (8, 4, 4)) == Operations(
        backbone + head, backbone + 2 * head
    )
    assert counted(lambda: make(False), (8, 4, 4)).training == 2 * backbone + 3 * head


class Sequences(nn.Module):
    def __init__(self):
        super().__init__()
        self.attention = nn.TransformerEncoderLayer(8, 2, 16, batch_first=True)
        self.attention.requires_grad_(False)
        self.memory = nn.LSTM(8, 2, batch_first=True)

    def forward(self, rows):
        return self.memory(self.attention.eval()(rows))[0][:, -1]


def test_layers_with_fused_kernels_are_counted():
    attention, memory = 4 * 8 * 8 + 2 * 8 * 16 + 2 * 5 * 8, 4 * 2 * (8 + 2)
    assert counted(Sequences, (5, 8)).forward == 2 * 5 * (attention + memory)
    assert torch.backends.mkldnn.enabled
    assert torch.backends.mha.get_fastpath_enabled()
