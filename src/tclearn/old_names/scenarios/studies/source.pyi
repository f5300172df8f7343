from tclearn.studies.definition.source import parse as parse
from tclearn.studies.definition.source import resolved as resolved
