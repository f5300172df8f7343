"""How much the tests try: little in `make test` and `make test-slow`, more in `make campaign`.

``TCLEARN_CAMPAIGN=1`` is the usual campaign. A larger number multiplies its random cases and takes
more of its lists; from 16 on, it takes all of every list.
"""

import os

SCALE = int(os.environ.get("TCLEARN_CAMPAIGN") or 0)
CAMPAIGN = SCALE > 0


def tries(quick, campaign):
    """How many random cases are tried."""
    return campaign * SCALE if CAMPAIGN else quick


def stride(quick, campaign):
    """One of how many cases of a list is taken."""
    return max(1, campaign // SCALE) if CAMPAIGN else quick


def thinned(cases, kept):
    """All cases in a campaign, and otherwise the kept ones, which should reach the same lines."""
    cases = list(cases)
    unknown = [case for case in kept if case not in cases]
    assert not unknown, f"no such cases: {unknown}"
    return cases if CAMPAIGN else [case for case in cases if case in kept]
