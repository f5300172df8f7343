"""What replaces flower_client.py: tclearn brings the model and the data, and takes the update."""

from flower_task import train
from torch.utils.data import DataLoader


def fit(net, round):
    loader = DataLoader(round.dataset, round.batch_size, shuffle=True)
    train(net, loader, round.epochs, round.learning_rate * 0.9**round.number, round.device)
