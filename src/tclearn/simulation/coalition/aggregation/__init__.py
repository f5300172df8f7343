"""How the updates of a round become a candidate: in plaintext, masked or encrypted.

Start with `base.py`. Secure aggregation uses `crypto/masking/` and `crypto/homomorphic/` for its
arithmetic, and `ledger/secure_aggregation/` for a member's keys and disputes.

To *open* a sum is to unmask or decrypt it. A *collection* is the set of masked updates that a block
fixes before they are unmasked. An *epoch* is the period in which one set of pairwise keys is used.

An *author* is a hospital that contributes an update. Each class here gets a `Slot`, which is the
hospital's state while one block is decided; `slot.incarnation` is its state since the last restart.
Handlers return *effects*, such as messages to send and timers to set, which the host carries out.
"""
