"""Applies the preprocessing of a card with the reader of whichever release is imported.

    python apply_card.py MODULE CLASS < {"card": ..., "rows": ...}

A release builds its reader from the card that it has just written. Here it gets another's instead.
"""

import json
import sys
from importlib import import_module
from types import SimpleNamespace

import torch


def main() -> None:
    """Print the reader's file, and the features of the rows."""
    given = json.load(sys.stdin)
    card = given["card"]
    module = import_module(sys.argv[1])
    vars(module)["preprocessing"] = lambda _: card
    dataset = SimpleNamespace(
        feature_names=[column["name"] for column in card["columns"]],
        class_names=card["classes"],
        task=None,
        rules={},
        categories={},
    )
    fitted = SimpleNamespace(dataset=dataset, disclosed={})
    reader = getattr(module, sys.argv[2])(fitted, torch.nn.Identity())
    features = reader(torch.tensor(given["rows"], dtype=torch.float64))
    json.dump({"file": module.__file__, "features": features.tolist()}, sys.stdout)


if __name__ == "__main__":
    main()
