"""Compares the commitments of a recorded genesis with those of one rebuilt from its inputs.

A *commitment* is a digest in the genesis block that pins an input, such as the data or the first
model, without containing it.
"""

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
        expected, actual = (
            _describe_data("frozen tensors", genesis.frozen) for genesis in (recorded, rebuilt)
        )
        yield Violation(Code.FROZEN_DIFFERS, expected, actual)


def find_changed_lists(rebuilt: Genesis, recorded: Genesis) -> list[NodeId]:
    """The hospitals whose withdrawal lists, or whose secrets, are not the committed ones."""
    rebuilt_blocks, recorded_blocks = rebuilt.data.blocks, recorded.data.blocks
    # The digests of the lists are keyed with secrets that can depend on the data.
    if (
        rebuilt_blocks is None
        or recorded_blocks is None
        or rebuilt_blocks.sets != recorded_blocks.sets
    ):
        return []
    lists, committed = rebuilt_blocks.withdrawals or {}, recorded_blocks.withdrawals or {}
    return sorted(
        (node for node in lists if lists[node] != committed.get(node)), key=natural_sort_key
    )


def _compare_data(rebuilt: Genesis, recorded: Genesis) -> Iterator[Violation]:
    rebuilt_digests, recorded_digests = _data_commitments(rebuilt), _data_commitments(recorded)
    for what in sorted(rebuilt_digests.keys() | recorded_digests.keys()):
        expected, recorded_digest = rebuilt_digests.get(what), recorded_digests.get(what)
        if expected != recorded_digest:
            yield Violation(
                Code.DATA_DIFFERS,
                _describe_data(what, expected),
                _describe_data(what, recorded_digest),
            )
    if rebuilt_digests == recorded_digests and rebuilt.data.blocks != recorded.data.blocks:
        yield Violation(Code.DATA_DIFFERS, "the blocks of these data", "others")


def _data_commitments(genesis: Genesis) -> dict[str, Digest]:
    """The commitments to data, by a description of each data set."""
    train = {
        f"training samples of {hospital.node}": hospital.train
        for hospital in genesis.data.hospitals
    }
    local = {f"L of {hospital.node}": hospital.local for hospital in genesis.data.hospitals}
    root = {} if genesis.guide is None else {"the root set": genesis.guide.root_set}
    return {"G": genesis.data.global_set, **root, **train, **local}


def _describe_data(what: str, commitment: Digest | None) -> str:
    return f"no {what}" if commitment is None else f"{what} of digest {commitment.hex()}"


def _describe_model(model: ModelFile) -> str:
    return f"an initial model of tensors {model.tensors.hex()} in a file of {model.file.hex()}"
