"""Format 9, which tclearn 0.6.0 wrote at commit b7dd51da.

It differs from format 10 in two rules:

- The leader changes with every slot, even within a masked round.
- A lost round does not make new keys due, unless a collection ended without its model.
"""

from dataclasses import replace

from .v10 import FORMAT_10

FORMAT_9 = replace(FORMAT_10, number=9, leads_whole_round=False, rekeys_after_losses=False)
