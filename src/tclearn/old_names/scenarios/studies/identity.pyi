from tclearn.studies.storage.identity import differences as differences
