from tclearn.reports.charts.chart import Chart as Chart
