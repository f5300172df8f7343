"""Writes two Parquet files of made-up patients, sorted by an outcome that no feature predicts."""

import numpy
import pandas

chance = numpy.random.default_rng(5)
ill = numpy.sort(chance.integers(0, 2, 240))
patients = pandas.DataFrame(
    {
        "age": chance.integers(18, 90, 240),
        "weight": chance.normal(75, 12, 240).round(1),
        "outcome": ill,
    }
)
adults = patients[patients.age > 30]
adults.to_parquet("as-pandas-saves.parquet")
adults.reset_index(drop=True).to_parquet("without-row-numbers.parquet")
