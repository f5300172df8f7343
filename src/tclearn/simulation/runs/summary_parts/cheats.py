"""The part of a run's summary on cheats against a joint key; `threshold_he_attacks` tries them."""

from dataclasses import dataclass

from .part import Detail, Lines


@dataclass(frozen=True, slots=True)
class Cheats:
    """The success of one malicious member against a threshold key, in a round after the run."""

    honest_updates: int
    """Updates of the other hospitals in that round."""
    decrypted_updates: int
    """Those that it decrypted exactly, with the key that a malformed ciphertext revealed."""
    round_lost: bool
    """Whether encrypting another update than the proven one left the round without a model."""


def cheat_rows(cheats: Cheats) -> Lines:
    """The success of one malicious member after the run, by name of the attack."""
    opened = f"{cheats.decrypted_updates} of the {cheats.honest_updates} other updates"
    yield Detail(
        "insider",
        f"tried after the run: a member's malformed ciphertext lets it decrypt {opened}",
    )
    effect = "costs the round" if cheats.round_lost else "has no effect"
    yield Detail(
        "sabotage",
        f"tried after the run: encrypting an update other than the proven one {effect}",
    )
