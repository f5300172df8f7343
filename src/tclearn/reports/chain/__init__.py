"""The blocks of a run's replicas, as a picture and as an explorer."""
