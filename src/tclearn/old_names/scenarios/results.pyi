from tclearn import load_run as load_run
from tclearn import load_study as load_study
