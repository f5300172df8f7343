"""Small networks and their scores in plain PyTorch, NumPy and scikit-learn."""

import numpy as np
import torch
from PIL import Image
from sklearn.metrics import roc_auc_score
from torch import nn
from torch.nn import functional

from .drawing import SIDE


def _block(axes, inputs, outputs, stride=1):
    convolution = getattr(nn, f"Conv{axes}d")(inputs, outputs, 3, stride, 1)
    return nn.Sequential(convolution, getattr(nn, f"BatchNorm{axes}d")(outputs), nn.ReLU())


def _classifier(axes, channels, classes):
    blocks = _block(axes, channels, 8, 2), _block(axes, 8, 16, 2), _block(axes, 16, 32)
    pool = getattr(nn, f"AdaptiveMaxPool{axes}d")(1)
    return nn.Sequential(*blocks, pool, nn.Flatten(), nn.Linear(32, classes))


class _UNet(nn.Module):
    """Two levels, the first at half resolution. The sides must be multiples of four."""

    def __init__(self, axes, channels, classes):
        super().__init__()
        up = getattr(nn, f"ConvTranspose{axes}d")
        self.top = _block(axes, channels, 8, 2)
        self.bottom = nn.Sequential(_block(axes, 8, 16, 2), _block(axes, 16, 16), up(16, 8, 2, 2))
        self.head = nn.Sequential(_block(axes, 16, 8), up(8, classes, 2, 2))

    def forward(self, images):
        top = self.top(images)
        return self.head(torch.cat((top, self.bottom(top)), 1))


def standardise(images):
    """Scale each of the images [n, channels, *sides] by its own mean and deviation."""
    values = torch.as_tensor(np.asarray(images, np.float32))
    axes = tuple(range(2, values.ndim))
    return (values - values.mean(axes, keepdim=True)) / (values.std(axes, keepdim=True) + 1e-6)


def fit(images, truth, steps, batch_size, rate, seed=0):
    """Train a classifier, or a U-Net for masks, and return a function that gives probabilities."""
    torch.manual_seed(seed)
    truth = torch.as_tensor(np.asarray(truth)).long()
    classes = int(truth.max()) + 1
    net = (_UNet if truth.ndim > 1 else _classifier)(images.ndim - 2, images.shape[1], classes)
    optimiser = torch.optim.Adam(net.parameters(), rate)
    for _ in range(steps):
        rows = torch.randperm(len(images))[:batch_size]
        outputs = net(images[rows])
        loss = functional.cross_entropy(outputs, truth[rows])
        if truth.ndim > 1:
            guessed = outputs.softmax(1).movedim(1, -1).reshape(-1, classes)
            true = functional.one_hot(truth[rows].ravel(), classes)
            loss = loss + 1 - (2 * (guessed * true).sum(0) / (guessed + true).sum(0))[1:].mean()
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
    net.eval()
    return lambda new: torch.cat([net(part).detach().softmax(1) for part in new.split(8)]).numpy()


def dice(truths, predictions):
    """Return the mean over each image and each label that it has, in percent."""
    pairs = (
        (truth == label, predicted == label)
        for truth, predicted in zip(truths, predictions, strict=True)
        for label in np.unique(truth[truth > 0])
    )
    return 100 * np.mean(
        [2 * (one & other).sum() / (one.sum() + other.sum()) for one, other in pairs]
    )


def measure(image_set, predictions, classes):
    """Score masks or probabilities for the fresh pictures, by Dice or the mean AUROC."""
    truths = [picture.truth for picture in image_set.fresh]
    if image_set.has_masks:
        return dice(truths, predictions)
    columns = zip(classes, np.transpose(predictions), strict=True)
    return 100 * np.mean([roc_auc_score(np.equal(truths, name), risks) for name, risks in columns])


def _resize(array, side, resampling=Image.Resampling.NEAREST):
    return np.asarray(Image.fromarray(array.astype(np.float32)).resize((side, side), resampling))


def _prepare(pictures, is_calibrated):
    images = np.array(
        [
            [
                _resize(channel / picture.white, SIDE, Image.Resampling.BILINEAR)
                for channel in np.moveaxis(np.atleast_3d(picture.pixels), -1, 0)
            ]
            for picture in pictures
        ]
    )
    return torch.as_tensor(images - 0.5) * 10 if is_calibrated else standardise(images)


def score_reference(image_set, rows, seed=0):
    """Train on some rows of a set, and score the network on its fresh pictures."""
    pictures = [image_set.pictures[row] for row in rows]
    images, fresh = (
        _prepare(some, image_set.is_calibrated) for some in (pictures, image_set.fresh)
    )
    if image_set.has_masks:
        masks = [_resize(picture.truth, SIDE) for picture in pictures]
        outputs = zip(fit(images, masks, 300, 8, 0.01, seed)(fresh), image_set.fresh, strict=True)
        guesses = [_resize(output.argmax(0), len(picture.truth)) for output, picture in outputs]
        return measure(image_set, guesses, ())
    classes, labels = np.unique([picture.truth for picture in pictures], return_inverse=True)
    return measure(image_set, fit(images, labels, 200, 16, 0.003, seed)(fresh), classes)
