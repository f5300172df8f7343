"""The training loop that replaces flower_client.py; tclearn supplies the model and the data."""

from flower_task import train
from torch.utils.data import DataLoader


def fit(net, round):
    loader = DataLoader(round.dataset, round.batch_size, shuffle=True)
    train(net, loader, round.epochs, round.learning_rate * 0.9**round.number, round.device)
