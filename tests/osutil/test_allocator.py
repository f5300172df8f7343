"""A process that tclearn owns does not ask the kernel again for memory that it has freed."""

import platform

import pytest

from tclearn.osutil.workers import WorkerPool

SIZE = 2**26
"""Above the largest block that glibc keeps by default."""


def count_new_pages():
    """The pages that the second of two large allocations touches for the first time."""
    import resource  # which Windows lacks

    bytearray(SIZE)
    before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    bytearray(SIZE)
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="the setting is glibc's")
def test_a_worker_reuses_the_memory_of_a_large_array():
    with WorkerPool(1) as pool:
        assert pool.submit(count_new_pages).result() < 16
