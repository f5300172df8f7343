"""Applies the preprocessing of a card with the reader of whichever release is imported.

    python apply_card.py MODULE CLASS < {"card": ..., "rows": ...}

A release builds its reader from the card that it has just written. Here it gets another's instead.
"""

import json
import sys
from importlib import import_module
from types import SimpleNamespace

import torch


def build_inputs(module, card):
    """Return the first argument of the module's reader, such that it applies this card."""
    names = [column["name"] for column in card["columns"]]
    if hasattr(module, "ModelInputs"):
        return module.ModelInputs(
            description=card,
            columns=names,
            rules={},
            file_options={},
            categories={},
            disclosed={},
            task=None,
        )
    # Up to 0.8.0, the reader itself writes the card of a fitted preprocessing.
    vars(module)["preprocessing"] = lambda _: card
    dataset = SimpleNamespace(
        feature_names=names, class_names=card["classes"], task=None, rules={}, categories={}
    )
    return SimpleNamespace(dataset=dataset, disclosed={})


def main() -> None:
    """Print the reader's file, and the features of the rows."""
    given = json.load(sys.stdin)
    module = import_module(sys.argv[1])
    inputs = build_inputs(module, given["card"])
    reader = getattr(module, sys.argv[2])(inputs, torch.nn.Identity())
    features = reader(torch.tensor(given["rows"], dtype=torch.float64))
    json.dump({"file": module.__file__, "features": features.tolist()}, sys.stdout)


if __name__ == "__main__":
    main()
