"""The model of module.yaml."""

from torch import nn


class Model(nn.Module):
    def __init__(self, inputs, classes):
        super().__init__()
        self.layers = nn.Sequential(nn.Linear(inputs, 4), nn.Tanh(), nn.Linear(4, classes))

    def forward(self, x):
        return self.layers(x)
