from tclearn.config.library import SCENARIOS as SCENARIOS
from tclearn.config.library import entries as entries
