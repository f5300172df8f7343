"""A model and its training, as in the file `task.py` of a Flower app. Both frameworks use it."""

import random

import torch
from torch import nn


class Net(nn.Sequential):
    """A small CNN for grey images of 28 by 28 pixels."""

    def __init__(self, classes=2):
        super().__init__(
            nn.Conv2d(1, 8, 3, stride=2, padding=1),
            nn.BatchNorm2d(8),
            nn.ReLU(),
            nn.Conv2d(8, 8, 3, stride=2, padding=1),
            nn.BatchNorm2d(8),
            nn.ReLU(),
            nn.Flatten(),
            nn.Dropout(0.1),
            nn.Linear(8 * 7 * 7, classes),
        )


def train(net, loader, epochs, learning_rate, device):
    """Train with AdamW, a cosine schedule, and random flips."""
    net.to(device).train()
    criterion = nn.CrossEntropyLoss()
    optimizer = torch.optim.AdamW(net.parameters(), learning_rate, weight_decay=0.01)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, epochs * len(loader))
    for _ in range(epochs):
        for images, labels in loader:
            augmented = images.flip(-1) if random.random() < 0.5 else images
            optimizer.zero_grad()
            criterion(net(augmented.to(device)), labels.to(device)).backward()
            optimizer.step()
            schedule.step()
