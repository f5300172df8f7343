from tclearn.studies.measures import BESIDE as BESIDE
from tclearn.studies.measures import MEASURES as MEASURES
