from tclearn.reports.chart import Chart as Chart
