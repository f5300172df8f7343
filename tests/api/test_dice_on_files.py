"""The test Dice is that of the predicted masks against the user's files, whatever their size."""

import nibabel
import numpy as np
import pytest
from PIL import Image

import tclearn
from tests.support.drawn_images.reference import dice
from tests.support.image_files import save_pairs, scan
from tests.support.program import called

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

SCENARIO = """
scenario: scans
rounds: 2
hospitals: 2
signature: Ed25519
task: segmentation
data: {{source: scans/, patient: each-row, image_size: {size}, test_fraction: 30 %}}
model: {{kind: unet, channels: [4]}}
training: {{scheme: fedavg, optimizer: adam, learning_rate: 0.05, steps: 15, baselines: none}}
"""


def read_mask(path):
    return np.asarray(Image.open(path) if path.suffix == ".png" else nibabel.load(path).dataobj)


@pytest.mark.parametrize(
    ("suffix", "sizes", "size"),
    [("png", [(11, 13), (16, 9)], [6, 6]), ("nii", [(9, 8, 7), (8, 8, 8)], [4, 6, 8])],
    ids=["resized", "cropped"],
)
def test_the_reported_dice_is_that_of_the_mask_files(tmp_path, monkeypatch, suffix, sizes, size):
    monkeypatch.chdir(tmp_path)
    rng, folder = np.random.default_rng(0), tmp_path / "scans"
    pairs = zip(*(scan(rng, sizes[number % 2]) for number in range(40)), strict=True)
    save_pairs(folder, f"images/{{}}.{suffix}", f"masks/{{}}.{suffix}", *pairs)
    (tmp_path / "scans.yaml").write_text(SCENARIO.format(size=size))
    status, out, err = called("run", "scans.yaml", "--out", "run", "--workers", "1")
    assert (status, (out + err).count("Dice on G")) == (0, 2), out + err

    run = tclearn.load_run("run")
    predicted = [mask.numpy() for mask in run.model().predict(folder)]
    truths = [read_mask(path) for path in sorted(folder.glob("masks/*"))]
    assert len(predicted) == len(truths)
    rows = run.predictions["row"] - 1
    expected = dice([truths[row] for row in rows], [predicted[row] for row in rows])
    assert 20 < expected < 90
    assert 100 * run.test_score_fraction == pytest.approx(expected, abs=1e-3)
    status, out, err = called("audit", "run", "--level", "L4")
    assert status == 0, out + err
