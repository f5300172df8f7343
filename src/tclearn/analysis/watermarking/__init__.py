"""Exports, signs, watermarks and traces the models and data files of a run.

Start with `models`. An exported model comes with a *card*, a signed provenance statement (`cards`),
and each watermark is entered in the run's tamper-evident *register* (`register`). The algorithms
are in `fl.watermarking`.
"""
