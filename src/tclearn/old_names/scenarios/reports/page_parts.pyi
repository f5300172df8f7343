from tclearn.reports.page_parts import Choice as Choice
