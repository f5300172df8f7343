"""What `data check` and `data split` show of images, and what a run makes of nnU-Net's labels."""

import io
import json
import re
from base64 import b64decode

import numpy as np
import pytest
from PIL import Image

from tclearn.loading.data import read_data
from tclearn.loading.scenario import load, scenario_digest
from tests.support.image_files import class_folders, describe, save_pairs, save_volume, scans
from tests.support.old_rules import old_rules_allowed
from tests.support.program import called
from tests.support.systems import windows_lacks

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check(*words):
    status, out, err = called("data", "check", *words, "--set", "data.patient=each-row")
    assert (status, err) == (0, "")
    return out


def sheet(tmp_path, *words):
    """The page, and the pictures in it."""
    assert "It shows patients." in check(*words, "--html", "sheet.html")
    page = (tmp_path / "sheet.html").read_text()
    files = map(b64decode, re.findall(r'<img src="data:image/png;base64,([^"]+)"', page))
    return page, [np.asarray(Image.open(io.BytesIO(each))) for each in files]


def is_coloured(picture):
    return np.ptp(picture, axis=-1) > 0


def two_sites(root):
    images, masks = scans(40)
    masks[7, 0, 0] = 2
    for site, rows in (("north", slice(20)), ("south", slice(20, 40))):
        save_pairs(root / site, "images/{}.png", "masks/{}.png", images[rows], masks[rows])
    return images, masks


def test_the_share_of_each_label_is_shown_by_site(tmp_path):
    two_sites(tmp_path / "scans")
    shares = json.loads(check("scans", "--json"))["label_shares"]
    assert shares["north"] == {"background": 1279 / 1600, "1": 0.2, "2": 1 / 1600}
    assert shares["south"] == {"background": 0.8, "1": 0.2, "2": 0}
    out = " ".join(check("scans").split())
    assert "1 20.00 % 20.00 % 20.00 % 2 0.06 % - 0.03 %" in out
    assert "the label '2' occurs only at 'north'" in out


def test_the_contact_sheet_lays_each_mask_over_its_image(tmp_path):
    images, masks = two_sites(tmp_path / "scans")
    page, pictures = sheet(tmp_path, "scans")
    assert "This page shows patients" in page
    assert "img-src data:;" in page
    shown = re.findall(r"<figcaption>(north|south)/images/(\d+)\.png", page)
    rows = [int(number) + 20 * (site == "south") for site, number in shown]
    assert rows == [0, 6, 12, 19, 7, 20, 26, 32, 39]  # 7 alone has the label 2
    for row, plain, overlaid in zip(rows, pictures[::2], pictures[1::2], strict=True):
        assert np.corrcoef(plain[..., 0].ravel(), images[row].ravel())[0, 1] > 0.999
        assert np.array_equal(is_coloured(overlaid), masks[row] > 0)


def test_the_sheet_shows_the_labelled_slice_with_anterior_at_the_top(tmp_path):
    images, _ = scans(size=(8, 9, 10))
    masks = np.zeros_like(images)
    masks[:, -1, -1, 2] = 1  # right, anterior
    save_pairs(tmp_path / "scans", "images/{}.nii", "labels/{}.nii", images, masks)
    page, pictures = sheet(tmp_path, "scans")
    assert "00.nii, slice 3" in page
    assert np.argwhere(is_coloured(pictures[1])).tolist() == [[0, 7]]


@windows_lacks("names of folders with < and >")
def test_the_sheet_has_each_site_and_class_at_the_size_of_the_model(tmp_path):
    class_folders(tmp_path / "scans", ["<b>north", "south"])
    page, pictures = sheet(
        tmp_path, "scans", "--set", "data={image_size: [6,4], label.positive: ill}"
    )
    assert re.findall(r"<h3>(\w+): 4 of 12", page) == ["healthy", "ill"] * 2
    assert [each.shape for each in pictures] == [(6, 4, 3)] * 16
    assert "<b>" not in page


def test_data_without_images_have_no_sheet(tmp_path):
    status, _, err = called("data", "check", "quickstart", "--html", "sheet.html")
    assert (status, "--html shows images" in err) == (2, True)
    assert not (tmp_path / "sheet.html").exists()


def test_a_split_claims_nothing_of_patients_who_are_not_known(tmp_path):
    class_folders(tmp_path / "scans", count=30)
    (tmp_path / "mine.yaml").write_text("scenario: mine\nhospitals: 2\ndata: {source: scans}\n")
    out = " ".join(called("data", "split", "mine.yaml")[1].split())
    assert "no patient is in two sets" not in out
    assert "Exact copies of an image are in one set. The data name no patients" in out
    with old_rules_allowed():
        earlier = called("data", "split", "mine.yaml", "--set", "data.semantics=2")[1]
    assert "No row is in two sets. The data name" in " ".join(earlier.split())


def nnunet(root):
    images, masks = scans(40, (8, 8, 8))
    masks[:, 0, 0] = 2
    masks[..., 1::2] = 3
    for channel in ("0000", "0001"):
        save_pairs(root, f"imagesTr/{{}}_{channel}.nii", "labelsTr/{}.nii", images, masks)
    labels = {"background": 0, "organ": [1, 2], "cyst": 2, "ignore": 3}
    describe(root, labels=labels, channel_names={"0": "CT", "1": "PET"})
    (root.parent / "mine.yaml").write_text(json.loads(check(root.name, "--json"))["scenario"])


def test_a_scenario_is_identified_by_every_channel(tmp_path):
    nnunet(tmp_path / "scans")
    before = scenario_digest(load("mine.yaml"))
    save_volume(tmp_path / "scans/imagesTr/00_0001.nii", np.ones((8, 8, 8)))
    assert scenario_digest(load("mine.yaml")) != before


def test_an_earlier_run_reads_and_identifies_its_folder_as_before(tmp_path):
    images, masks = scans()
    for part in ("Tr", "Ts"):
        save_pairs(
            tmp_path / "scans", f"images{part}/{{}}.png", f"labels{part}/{{}}.png", images, masks
        )
    (tmp_path / "mine.yaml").write_text("scenario: mine\ntask: segmentation\ndata: {source: scans}")
    with old_rules_allowed():
        earlier = load("mine.yaml", ["data.semantics=2"])
    assert (len(read_data(earlier.data)), len(read_data(load("mine.yaml").data))) == (20, 40)
    before = scenario_digest(earlier)
    (tmp_path / "scans/imagesTs/00.png").unlink()
    assert scenario_digest(earlier) == before


def test_a_run_scores_regions_and_not_ignore_and_its_model_is_served(tmp_path):
    import torch

    import tclearn

    nnunet(tmp_path / "scans")
    settings = ("rounds=1", "signature=Ed25519", "training.baselines=none", "training.epochs=1")
    words = [word for each in settings for word in ("--set", each)]
    status, out, err = called("run", "mine.yaml", "--out", "run", "--verbose", *words)
    assert status == 0, err
    assert re.findall(r"(?i)dice ([a-z]+) [\d.]+ %", " ".join(out.split())) == ["organ", "cyst"]
    assert called("audit", "run", "--level", "L4")[0] == 0
    assert called("export-model", "run", "--onnx")[0] == 0
    measured = torch.tensor(read_data(load("mine.yaml").data).measurements)
    onnxruntime = pytest.importorskip("onnxruntime")
    (served,) = onnxruntime.InferenceSession("run.onnx").run(None, {"features": measured.numpy()})
    expected = tclearn.load_run(tmp_path / "run").model()(measured)
    torch.testing.assert_close(torch.tensor(served), expected, atol=1e-4, rtol=1e-4)
