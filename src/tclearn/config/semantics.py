"""The number of the rules by which results are computed.

It covers how data are read, divided and prepared, honest training, and validation. A release that
changes one of these results raises the number once, and keeps the earlier branch for stored runs.
Code reads the number of its run from `data.semantics` of the scenario.
"""

from typing import Final

FIRST_SEMANTICS: Final = 1
"""That of ledger formats 4 and 5."""
SECOND_SEMANTICS: Final = 2
"""That of release 0.3.0: ids and codes are text, the default delta derives from a rounded count,
and large models take more simulated time."""
SEMANTICS: Final = 3
"""That of new runs. The changelog lists the results that it corrects."""
