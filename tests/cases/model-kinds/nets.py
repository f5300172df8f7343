"""Modules as people fine-tune them. A row has six token ids, of which the last ends the note."""

# ruff: noqa: N802 (functions stand for classes)

from types import SimpleNamespace

import numpy as np
import torch
from torch import nn
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

END = 9


def pretrained():
    """Stands for a checkpoint that solves the task: is the first id above the second?"""
    return torch.tensor([[-1.0, 1, 0, 0, 0, 0], [1, -1, 0, 0, 0, 0]]) / 4


class Adapter(nn.Module):
    def __init__(self):
        super().__init__()
        self.weight = nn.Parameter(pretrained(), requires_grad=False)
        self.down = nn.Parameter(torch.randn(2, 6) / 6)
        self.up = nn.Parameter(torch.zeros(2, 2))

    def forward(self, rows):
        return rows @ (self.weight + self.up @ self.down).T


class NearIdentity(Adapter):
    def __init__(self):
        super().__init__()
        nn.init.normal_(self.up, std=1e-3)


class SplitOff(Adapter):
    """As PiSSA, it takes the adapter out of the pretrained matrix."""

    def __init__(self):
        super().__init__()
        nn.init.normal_(self.up, std=0.3)
        self.weight.data -= (self.up @ self.down).detach()


class Merging(SplitOff):
    """As loralib, it merges the adapter in eval()."""

    merged = False

    def train(self, mode=True):
        if mode == self.merged:
            self.weight.data.add_((self.up @ self.down).detach(), alpha=-1 if mode else 1)
            self.merged = not mode
        return super().train(mode)

    def forward(self, rows):
        return rows @ self.weight.T if self.merged else super().forward(rows)


def MergingIntoTrained():
    return Merging().requires_grad_()


def MergedAtFirst():
    return Merging().eval()


class MergingWithDropout(Merging):
    def forward(self, rows):
        return super().forward(functional.dropout(rows, 0.01, self.training))


class Caching(Adapter):
    """As LeViT, it keeps what its first call in evaluation mode derives."""

    def train(self, mode=True):
        self.cached = None
        return super().train(mode)

    def forward(self, rows):
        if self.training:
            return super().forward(rows)
        if self.cached is None:
            self.cached = (self.weight + self.up @ self.down).detach()
        return rows @ self.cached.T


class CachingWithDropout(Caching):
    def forward(self, rows):
        return super().forward(functional.dropout(rows, 0.01, self.training))


class InPlace(Adapter):
    """Outside training, it overwrites a tensor that the backward pass needs."""

    def forward(self, rows):
        scores = super().forward(rows).tanh()
        return scores if self.training else scores.mul_(2)


def Scripted():
    return torch.jit.script(Normalised())


def measure_scale(module, _keys=None):
    module.scale = 1 / float(module.down.detach().norm())


class LoadHook(Adapter):
    def __init__(self):
        super().__init__()
        measure_scale(self)
        self.register_load_state_dict_post_hook(measure_scale)

    def forward(self, rows):
        return self.scale * super().forward(rows)


class Forgetful(Adapter):
    """A copy loses the scale."""

    scale = 1

    def __init__(self):
        super().__init__()
        self.scale = 2

    def __getstate__(self):
        return {name: each for name, each in vars(self).items() if name != "scale"}

    def forward(self, rows):
        return self.scale * super().forward(rows)


def RandomPooler():
    return nn.Sequential(nn.Linear(6, 16).requires_grad_(False), nn.Tanh(), nn.Linear(16, 2))


def Normalised():
    return nn.Sequential(nn.Linear(6, 4), nn.BatchNorm1d(4), nn.Linear(4, 2))


def Tied():
    module = nn.Sequential(nn.Linear(6, 6), nn.Tanh(), nn.Linear(6, 6), nn.LazyLinear(2))
    module[2].weight = module[0].weight
    return module


def Sparse():
    return nn.Sequential(nn.Embedding(10, 3, sparse=True), nn.Flatten(), nn.Linear(18, 2))


class Checkpointed(nn.Module):
    def __init__(self, reentrant=False):
        super().__init__()
        self.words = nn.Embedding(10, 3).requires_grad_(False)
        self.block = nn.Sequential(nn.Flatten(), nn.Linear(18, 4), nn.Tanh())
        self.head = nn.Linear(4, 2)
        self.reentrant = reentrant

    def forward(self, rows):
        hidden = self.words(rows.long()).requires_grad_()
        return self.head(checkpoint(self.block, hidden, use_reentrant=self.reentrant))


def Reentrant():
    return Checkpointed(reentrant=True)


def CheckpointedNorm():
    module = Checkpointed()
    module.block.append(nn.BatchNorm1d(4))
    return module


class EndToken(nn.Module):
    """As a classifier of transformers, it needs integers and an end, and wraps its logits."""

    def __init__(self):
        super().__init__()
        self.words = nn.Embedding(10, 2)

    def forward(self, ids):
        return SimpleNamespace(logits=self.words(ids).cumsum(1)[ids == END])


class Mapped(nn.Module):
    def __init__(self):
        super().__init__()
        self.body = nn.Sequential(nn.Linear(6, 320), nn.Linear(320, 320)).requires_grad_(False)
        self.head = nn.Linear(320, 2)

    def forward(self, rows):
        views = torch.stack([rows, rows.flip(1)])
        return {"logits": self.head(self.body(rows) + torch.vmap(self.body)(views).mean(0)) / 20}


class Unregistered(nn.Linear):
    def __init__(self):
        super().__init__(6, 2)
        self.projection = torch.randn(6, 6) / 6

    def forward(self, rows):
        return super().forward(rows @ self.projection)


class Unseeded(Unregistered):
    def __init__(self):
        super().__init__()
        self.projection = torch.tensor(np.random.default_rng().random((6, 6), np.float32))
