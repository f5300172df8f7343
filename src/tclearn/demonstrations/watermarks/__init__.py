"""Watermarks and seals for the models and data that leave a hospital.

Each recipient ("destination") gets a differently marked copy. To "trace" a leaked copy, the
"suspect", is to test it for each recipient's mark. A "seal" is a signature of data.

Start with `models.py` or `data_files.py`, which apply the algorithms in `methods/` to files. The
watermark of a model is entered in the run's tamper-evident *register* (`register.py`).
"""
