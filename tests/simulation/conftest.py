"""Most tests here audit the run that they have just made."""

from tests.support.verifying import verifying_once  # noqa: F401 (a fixture for all)
