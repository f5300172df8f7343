from torch import nn


class Model(nn.Module):
    def __init__(self, inputs, classes):
        super().__init__()
        self.body = nn.Linear(inputs, 8).requires_grad_(False)
        self.head = nn.Linear(8, classes)

    def forward(self, rows):
        return self.head(self.body(rows).tanh())
