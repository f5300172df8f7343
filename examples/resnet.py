"""ResNet-18 with weights from ImageNet, for small grey images. Needs `pip install huggingface_hub`.

The network is that of He et al., "Deep residual learning for image recognition", 2016. The weights
are timm/resnet18.a1_in1k (Wightman et al., "ResNet strikes back", 2021; Apache-2.0).
"""

from huggingface_hub import hf_hub_download
from safetensors.torch import load_file
from torch import Tensor, nn
from torch.nn import functional


class Block(nn.Module):
    """Two convolutions and a shortcut."""

    def __init__(self, before: int, after: int) -> None:
        super().__init__()
        stride = after // before
        self.conv1 = nn.Conv2d(before, after, 3, stride, 1, bias=False)
        self.bn1 = nn.BatchNorm2d(after)
        self.conv2 = nn.Conv2d(after, after, 3, 1, 1, bias=False)
        self.bn2 = nn.BatchNorm2d(after)
        self.downsample = nn.Sequential()
        if stride > 1:
            self.downsample.append(nn.Conv2d(before, after, 1, stride, bias=False))
            self.downsample.append(nn.BatchNorm2d(after))

    def forward(self, features: Tensor) -> Tensor:
        """Add the residual to the input."""
        residual = self.bn2(self.conv2(self.bn1(self.conv1(features)).relu()))
        return (residual + self.downsample(features)).relu()


class Model(nn.Module):
    """The pretrained layers under a new head. All of them are trained."""

    def __init__(self, classes: int, side: int = 64) -> None:
        super().__init__()
        self.side = side
        self.conv1 = nn.Conv2d(3, 64, 7, 2, 3, bias=False)
        self.bn1 = nn.BatchNorm2d(64)
        self.layer1 = nn.Sequential(Block(64, 64), Block(64, 64))
        self.layer2 = nn.Sequential(Block(64, 128), Block(128, 128))
        self.layer3 = nn.Sequential(Block(128, 256), Block(256, 256))
        self.layer4 = nn.Sequential(Block(256, 512), Block(512, 512))
        self.fc = nn.Linear(512, 1000)
        self.load_state_dict(
            load_file(hf_hub_download("timm/resnet18.a1_in1k", "model.safetensors"))
        )
        self.fc = nn.Linear(512, classes)

    def train(self, mode: bool = True) -> "Model":
        """Keep the running statistics: their shift would take most of the norm bound."""
        super().train(mode)
        for layer in self.modules():
            if isinstance(layer, nn.BatchNorm2d):
                layer.eval()
        return self

    def forward(self, images: Tensor) -> Tensor:
        """Enlarge the images, repeat them in three channels, and classify them."""
        images = functional.interpolate(images, self.side, mode="bilinear").expand(-1, 3, -1, -1)
        features = functional.max_pool2d(self.bn1(self.conv1(images)).relu(), 3, 2, 1)
        features = self.layer4(self.layer3(self.layer2(self.layer1(features))))
        logits: Tensor = self.fc(features.mean((2, 3)))
        return logits
