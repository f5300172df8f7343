"""Compares the commitments of a recorded genesis with those of one rebuilt from its inputs."""

from collections.abc import Iterator

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.model import ModelFile


def find_differences(rebuilt: Genesis, recorded: Genesis) -> Iterator[Violation]:
    """Yield the differences in data, first model and frozen tensors."""
    yield from _compare_data(rebuilt, recorded)
    if rebuilt.model != recorded.model:
        yield Violation(
            Code.MODEL_DIFFERS, _describe_model(rebuilt.model), _describe_model(recorded.model)
        )
    if recorded.format.has_launch and rebuilt.frozen != recorded.frozen:
        expected, actual = (_describe_data("frozen tensors", e.frozen) for e in (recorded, rebuilt))
        yield Violation(Code.FROZEN_DIFFERS, expected, actual)


def find_changed_lists(rebuilt: Genesis, recorded: Genesis) -> list[NodeId]:
    """The hospitals whose withdrawal lists, or whose secrets, are not the committed ones."""
    ours, theirs = rebuilt.data.blocks, recorded.data.blocks
    # The digests of the lists are keyed with secrets that can depend on the data.
    if ours is None or theirs is None or ours.sets != theirs.sets:
        return []
    lists, committed = ours.withdrawals or {}, theirs.withdrawals or {}
    return sorted((e for e in lists if lists[e] != committed.get(e)), key=natural_sort_key)


def _compare_data(rebuilt: Genesis, recorded: Genesis) -> Iterator[Violation]:
    ours, theirs = _data_commitments(rebuilt), _data_commitments(recorded)
    for what in sorted(ours.keys() | theirs.keys()):
        expected, stated = ours.get(what), theirs.get(what)
        if expected != stated:
            yield Violation(
                Code.DATA_DIFFERS, _describe_data(what, expected), _describe_data(what, stated)
            )
    if ours == theirs and rebuilt.data.blocks != recorded.data.blocks:
        yield Violation(Code.DATA_DIFFERS, "the blocks of these data", "others")


def _data_commitments(genesis: Genesis) -> dict[str, Digest]:
    """The commitments to data, by what they are of."""
    train = {f"training samples of {each.node}": each.train for each in genesis.data.hospitals}
    local = {f"L of {each.node}": each.local for each in genesis.data.hospitals}
    root = {} if genesis.guide is None else {"the root set": genesis.guide.root_set}
    return {"G": genesis.data.global_set, **root, **train, **local}


def _describe_data(what: str, commitment: Digest | None) -> str:
    return f"no {what}" if commitment is None else f"{what} of digest {commitment.hex()}"


def _describe_model(model: ModelFile) -> str:
    return f"an initial model of tensors {model.tensors.hex()} in a file of {model.file.hex()}"
