from tclearn.reports.study.thresholds import threshold_parts as threshold_parts
