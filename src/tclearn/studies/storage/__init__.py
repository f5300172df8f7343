"""The folder of a study: its identity, its inputs and its durable results."""
