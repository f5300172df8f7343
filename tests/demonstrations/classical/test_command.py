"""``tclearn classical``."""

import shutil
import subprocess

import pytest

from tclearn.demonstrations.classical.authority import ClassicalSuite
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("step", ["certificate", "session-key", "batch", "hash", "signature"])
def test_the_learner_trains_without_a_source_that_was_tampered_with(tmp_path, step) -> None:
    found = one_object(tclearn("classical", "--tamper", step, "--json", cwd=tmp_path).stdout)
    assert found["learner_reads"] == found["records"] - found["records"] // 5
    refusals = {each["step"]: each["refusal"] for each in found["steps"]}
    assert found["refused"] == refusals[step]
    assert len(set(refusals.values()) - {None}) == 6, "each step has a check of its own"


def test_tampering_that_goes_unnoticed_fails_the_command(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(ClassicalSuite, "is_signed", lambda *_: True)
    done = tclearn("classical", cwd=tmp_path)
    assert (done.returncode, done.stdout.count("accepted")) == (1, 2)


@pytest.mark.skipif(shutil.which("openssl") is None, reason="needs the program openssl")
@pytest.mark.parametrize("suite", ["classical", "post-quantum"])
def test_openssl_accepts_the_certificates(tmp_path, suite) -> None:
    known = subprocess.run(["openssl", "list", "-signature-algorithms"], capture_output=True)
    if suite == "post-quantum" and b"ML-DSA" not in known.stdout:
        pytest.skip("ML-DSA needs OpenSSL 3.5")
    tclearn("classical", "--suite", suite, "--certificates", ".", cwd=tmp_path)
    command = ["openssl", "verify", "-x509_strict", "-CAfile", tmp_path / "authority.pem"]
    done = subprocess.run([*command, *tmp_path.glob("*.pem")], capture_output=True, check=True)
    assert done.stdout.count(b": OK") == 8
