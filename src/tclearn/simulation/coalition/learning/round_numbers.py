"""The round of learning to which each slot of a run belongs. Faults begin and end by rounds.

Key exchanges, notices and evidence take slots but do not count as rounds, so the numbering is known
only as the run goes on. Such a slot belongs to the round that follows it.
"""

from array import array


class RoundNumbers:
    """Maps slots to rounds. The first hospital to open a slot fixes its round, even in a fork."""

    def __init__(self) -> None:
        self._rounds = array("q", [0])
        """The round of each opened slot, from the genesis on; an entry never changes."""

    def opened(self, slot: int, round_number: int) -> None:
        """Note the round of a slot, unless it is known."""
        while len(self._rounds) <= slot:
            self._rounds.append(round_number)

    def of(self, slot: int) -> int:
        """The round of a slot. Each slot that has not opened counts as one more round."""
        last = len(self._rounds) - 1
        return self._rounds[slot] if slot <= last else self._rounds[last] + slot - last
