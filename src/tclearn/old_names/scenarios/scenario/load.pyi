from tclearn.loading.scenario import json_schema as json_schema
