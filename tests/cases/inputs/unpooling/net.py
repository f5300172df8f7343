from torch import nn


class Model(nn.Module):
    def __init__(self, classes):
        super().__init__()
        self.conv = nn.Conv2d(1, 2, (2, 3))
        self.pool = nn.MaxPool2d(2, return_indices=True)
        self.unpool = nn.MaxUnpool2d(2)
        self.head = nn.Linear(32, classes)

    def forward(self, rows):
        return self.head(self.unpool(*self.pool(self.conv(rows.view(-1, 1, 5, 6)))).flatten(1))
