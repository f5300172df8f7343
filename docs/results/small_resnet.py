"""A ResNet of two blocks for small grey images, which `sampled-skew.yaml` trains."""

from torch import Tensor, nn


def _convolve(before: int, after: int, stride: int = 1) -> nn.Module:
    return nn.Sequential(nn.Conv2d(before, after, 3, stride, 1, bias=False), nn.BatchNorm2d(after))


class Model(nn.Module):
    """A convolution, two residual blocks and a linear layer."""

    def __init__(self, classes: int, width: int = 16) -> None:
        super().__init__()
        self.stem = _convolve(1, width, stride=2)
        self.blocks = nn.ModuleList(
            nn.Sequential(_convolve(width, width), nn.ReLU(), _convolve(width, width))
            for _ in range(2)
        )
        self.head = nn.Linear(width * 4 * 4, classes)

    def forward(self, images: Tensor) -> Tensor:
        """Return the logits of images [n, 1, 8, 8]."""
        features = self.stem(images).relu()
        for block in self.blocks:
            features = (features + block(features)).relu()
        logits: Tensor = self.head(features.flatten(1))
        return logits
