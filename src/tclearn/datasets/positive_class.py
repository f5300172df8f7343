"""Which of two classes is positive: the one whose risk and sensitivity a run states.

It is always the second class of a data set, so declaring it may exchange the two.
"""

from dataclasses import replace

from tclearn.fl.data.dataset import Dataset
from tclearn.fl.errors import DataError
from tclearn.text import format_names, quote_cell

from .cells.codes import match_name


def with_positive_class(dataset: Dataset, name: str) -> Dataset:
    """Return the data set with this class as the second of its two.

    Raises:
        DataError: The data set does not have two classes, or not this one.
    """
    classes = dataset.class_names
    where = f"{dataset.name}: data.label.positive"
    if dataset.targets is not None or len(classes) != 2:
        raise DataError(
            f"{where} names one of two classes, found {format_names(classes)}; to group the "
            "classes of a table, give lists for `positive` and `negative`; list a code for an "
            "unknown outcome under data.missing.where"
        )
    if name not in classes:
        name = next(iter(match_name(name, classes)), name)
    if name not in classes:
        expected = " or ".join(map(quote_cell, classes))
        raise DataError(f"{where}: expected {expected}, found {quote_cell(name)}")
    if name == classes[0]:
        dataset = replace(dataset, labels=1 - dataset.labels, class_names=classes[::-1])
    return replace(dataset, has_declared_positive=True)
