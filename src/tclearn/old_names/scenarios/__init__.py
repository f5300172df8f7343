"""A package of 0.2.0, which is empty now. `tclearn.old_names` imports its modules."""

from tclearn.old_names.finder import warn_importer

warn_importer(__name__, f"{__name__} is split into tclearn.config, tclearn.simulation and others")
