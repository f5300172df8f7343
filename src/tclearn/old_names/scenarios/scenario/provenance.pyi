from tclearn.config.provenance import digest_of_modules as digest_of_modules
