"""Makes scenarios and runs with the `data.semantics` of an earlier release, as stored runs have it.

Only the reading of data follows that number. `tests/releases` has runs that the releases stored.
"""

from unittest.mock import patch

from tclearn.config.overrides import fault_pruning


def old_rules_allowed():
    """A context in which a scenario keeps an old `data.semantics`, which users cannot write.

    Open a run outside this context, so that it is read as any stored run is.
    """
    return patch.object(fault_pruning, "adopt_current_rules", lambda _: None)
