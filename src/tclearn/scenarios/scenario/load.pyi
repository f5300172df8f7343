from tclearn.config.load import json_schema as json_schema
