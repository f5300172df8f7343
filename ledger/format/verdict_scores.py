"""The scores in which a verdict states its thresholds. Source: docs/ledger-format.md, seal."""

from collections.abc import Mapping
from typing import Final

GLOBAL_MIN: Final = "global-min"
"""The least score on G that the signer accepts."""
LOCAL_MIN: Final = "local-min"
"""The least score on its L that the signer accepts."""
THRESHOLDS: Final[Mapping[str, str]] = {"global": GLOBAL_MIN, "local": LOCAL_MIN}
"""The name of the threshold of each score."""
