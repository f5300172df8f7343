"""The records that the chain allows each hospital to use, and the commitments to them.

Start with `own_records.py`.
"""
