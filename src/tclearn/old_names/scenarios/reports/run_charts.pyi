from tclearn.reports.run_charts import learning_charts as learning_charts
