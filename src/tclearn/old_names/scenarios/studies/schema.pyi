from tclearn.studies.definition.schema import json_schema as json_schema
