"""The words for yes and no, as `tclearn.text.fold_text` gives them.

A consent register is read by them, so a new word can change a stored run.
"""

from typing import Final

YES: Final = frozenset({"1", "1.0", "yes", "y", "true", "ja", "oui", "positive", "pos"})
NO: Final = frozenset({"0", "0.0", "no", "n", "false", "nein", "non", "negative", "neg"})
