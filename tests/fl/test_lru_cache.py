"""What the bounded cache keeps."""

import pytest

from tclearn.fl.lru_cache import LruCache


@pytest.mark.parametrize(
    ("asked", "computed"),
    [
        ("a b a c a b", "a b c b"),  # too many
        ("aaa bb aaa c aaa", "aaa bb aaa c"),  # too large together
        ("a large large a", "a large large"),
        ("a ? ? a", "a ? ?"),
    ],
)
def test_only_recent_values_within_both_limits_are_kept(asked, computed):
    cache = LruCache(
        count_max=2, bytes_max=4, count_bytes=lambda word: None if word == "?" else len(word)
    )
    calls = []
    for word in asked.split():
        assert cache.get_or_compute(word, lambda word=word: calls.append(word) or word) == word
    assert calls == computed.split()
