"""Which hospitals of a replication are faulty, and whether their faults acted."""
