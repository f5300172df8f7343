"""A public class name has one meaning in its package."""

import re
from collections import defaultdict

import pytest

from tclearn.old_names import PACKAGES
from tests.places import ROOT


@pytest.mark.parametrize("package", sorted(PACKAGES))
def test_no_two_public_classes_share_a_name(package):
    modules = defaultdict(list)
    for path in sorted((ROOT / package).rglob("*.py")):
        for name in re.findall(r"^class ([A-Z]\w*)", path.read_text("utf-8"), re.MULTILINE):
            modules[name].append(str(path.relative_to(ROOT)))
    assert modules
    assert {name: paths for name, paths in modules.items() if len(paths) > 1} == {}
