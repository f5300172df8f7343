"""The built-in U-Net."""

import pytest
import torch

from tclearn.fl.models.unet import UNet


@pytest.mark.slow
@pytest.mark.parametrize("shape", [(1, 16, 16), (3, 13, 7), (2, 9, 8, 5), (1, 8, 8, 1)])
@pytest.mark.parametrize("widths", [(4,), (4, 8), (2, 4, 6)])
@pytest.mark.parametrize("norm", ["batch", "group"])
def test_every_pixel_gets_scores_and_every_weight_a_gradient(shape, widths, norm):
    torch.manual_seed(0)
    net = UNet(shape, widths, 3, norm)
    scores = net(torch.randn(4, *shape))
    assert scores.shape == (4, 3, *shape[1:])
    scores.square().sum().backward()
    assert all(weights.grad.any() for weights in net.parameters())


def test_padding_does_not_shift_the_scores():
    images = torch.randn(1, 1, 13, 14, generator=torch.Generator().manual_seed(0))
    odd, even = (UNet(shape, (4, 8), 2, "batch").eval() for shape in ((1, 13, 14), (1, 16, 16)))
    even.load_state_dict(odd.state_dict())
    padded = torch.zeros(1, 1, 16, 16)
    padded[..., :13, :14] = images
    assert odd(images).equal(even(padded)[..., :13, :14])
