from torch import nn


class Model(nn.Module):
    def __init__(self, classes):
        super().__init__()
        self.conv = nn.Sequential(nn.Conv2d(1, 8, 3, padding=1), nn.Conv2d(8, 8, 3, padding=1))
        self.head = nn.Linear(240, classes)

    def forward(self, rows):
        return self.head(self.conv(rows.view(-1, 1, 5, 6)).flatten(1))
