"""Modules as researchers write them. Each takes eight numbers or ids, and gives two logits."""

import torch
from torch import nn
from torch.nn.utils import parametrizations, rnn
from torch.utils.checkpoint import checkpoint


class Net(nn.Module):
    """A head on the eight features that `call` computes with some layers."""

    def __init__(self, call, *layers):
        super().__init__()
        self.call = call
        self.layers = nn.ModuleList(layers)
        self.head = nn.Linear(8, 2)

    def forward(self, x):
        return self.head(self.call(x, *self.layers))


def dense():
    return nn.Linear(8, 8)


def stack(*layers):
    return nn.Sequential(dense(), nn.Tanh(), *layers, nn.Linear(8, 2))


def embedding():
    return nn.Embedding(40, 8, padding_idx=0)


def encoder():
    layer = nn.TransformerEncoderLayer(8, 2, 8, dropout=0, batch_first=True)
    # The gradient of the keys' bias is a rounding error, which Adam would enlarge.
    layer.self_attn.in_proj_bias.requires_grad_(False)
    return nn.TransformerEncoder(layer, 1)


def tied():
    model = stack(dense())
    model[2].weight = model[0].weight
    return model


def projection():
    matrix = torch.randn(8, 8)
    return Net(lambda x: x @ matrix)


def without_gradient(x, body):
    with torch.no_grad():
        return body(x).tanh()


def skip_at_random(x, layer):
    return x if layer.training and torch.rand(()) < 0.5 else x + layer(x)


def masked_mean(ids, embed):
    return embed(ids).sum(1) / (ids != 0).sum(1, keepdim=True)


def packed(ids, embed, gru):
    return gru(rnn.pack_padded_sequence(embed(ids), (ids != 0).sum(1), True, False))[1][0]


def pool_padding(ids, embed, encode):
    return encode(embed(ids), src_key_padding_mask=ids == 0).mean(1)


def pool_first(ids, embed, encode):
    return encode(embed(ids), src_key_padding_mask=ids == 0)[:, 0]


def check_start(ids, embed):
    embedded = embed(ids)
    if (ids[:, 0] < 2).any():
        raise ValueError("a text begins with a special token")
    return embedded.mean(1)


MODULES = {
    "plain": stack,
    "batch-norm": lambda: stack(nn.BatchNorm1d(8)),
    "lazy-norm": lambda: stack(nn.LazyBatchNorm1d(affine=False)),
    "lazy-linear": lambda: stack(nn.LazyLinear(8)),
    "layer-norm": lambda: stack(nn.LayerNorm(8)),
    "group-norm": lambda: stack(nn.GroupNorm(2, 8)),
    "dropout": lambda: stack(nn.Dropout(0.3)),
    "weight-norm": lambda: stack(parametrizations.weight_norm(dense())),
    "frozen": lambda: stack(dense().requires_grad_(False)),
    "shared": lambda: stack(*[dense()] * 2),
    "tied": tied,
    "in-place": lambda: Net(lambda x: x.mul_(2).relu_()),
    "convolution": lambda: stack(nn.Unflatten(1, (2, 4)), nn.Conv1d(2, 4, 3), nn.Flatten()),
    "lstm": lambda: Net(
        lambda x, lstm: lstm(x[..., None])[0][:, -1], nn.LSTM(1, 8, batch_first=True)
    ),
    "checkpoint": lambda: Net(lambda x, layer: checkpoint(layer, x, use_reentrant=False), dense()),
    "no-grad": lambda: Net(without_gradient, dense()),
    "detached": lambda: Net(lambda x, body: body(x).detach(), dense()),
    "unused": lambda: Net(lambda x, _: x, dense()),
    "layer-drop": lambda: Net(skip_at_random, dense()),
    "projection": projection,
    "len": lambda: Net(lambda x: x.view(len(x), -1)),
    "branch": lambda: Net(lambda x: x.nan_to_num() if x.isnan().any() else x),
    "ids-masked-mean": lambda: Net(masked_mean, embedding()),
    "ids-packed": lambda: Net(packed, embedding(), nn.GRU(8, 8, batch_first=True)),
    "ids-pooled-padding": lambda: Net(pool_padding, embedding(), encoder()),
    "ids-transformer": lambda: Net(pool_first, embedding(), encoder()),
    "ids-checked": lambda: Net(check_start, embedding()),
}


def make(name):
    return MODULES[name]()
