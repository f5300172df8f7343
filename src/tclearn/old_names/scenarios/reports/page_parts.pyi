from tclearn.reports.page.parts import Choice as Choice
