from tclearn.reports.drawing import PAPER_PX as PAPER_PX
from tclearn.reports.drawing import svg as svg
