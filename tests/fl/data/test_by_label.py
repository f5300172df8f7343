"""The partition that sorts the patients by class."""

import numpy as np

from tclearn.loading.data import split_cohort
from tclearn.loading.scenario import parse


def test_hospitals_get_equal_parts_in_the_order_of_the_classes():
    scenario = parse("{scenario: sorted, hospitals: 7, data: {partition: by-label}}", "sorted")
    shares = split_cohort(scenario).shares
    parts = [sorted([*share.train.labels, *share.local.labels]) for share in shares]
    labels = np.concatenate(parts).tolist()
    assert labels == sorted(labels)
    assert np.ptp([len(part) for part in parts]) <= 1
    # The order of a file may follow time or site, which must not skew the parts as well.
    assert shares[0].train.source_rows.max() > shares[1].train.source_rows.min()
