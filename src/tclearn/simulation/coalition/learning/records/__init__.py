"""The patient records that each hospital may use in a round, and the commitments to them.

Records arrive during a run in batches called *blocks* (of data, not of the ledger), and patients
may withdraw their consent. The ledger holds a salted Merkle *root* of each block and of each
round's training set, so that an auditor who has the data can check what was used. Start with
`own_records.py`.
"""
