from tclearn.studies.source import parse as parse
from tclearn.studies.source import resolved as resolved
