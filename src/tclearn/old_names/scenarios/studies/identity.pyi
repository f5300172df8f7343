from tclearn.studies.identity import differences as differences
