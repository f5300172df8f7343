"""Writes a data frame in each format that a library can write."""

from datetime import datetime
from pathlib import Path

import openpyxl
import pandas as pd
import pyreadstat
import xlwt

FORMATS = ("csv", "xlsx", "xls", "parquet", "dta", "sav", "zsav", "xpt")


def save_table(frame, path, **options):
    path = Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    writers = {
        ".csv": lambda: frame.to_csv(path, index=False, **options),
        ".xlsx": lambda: _save_xlsx(frame, path, **options),
        ".xls": lambda: _save_xls(frame, path, **options),
        ".parquet": lambda: frame.to_parquet(path, index=False),
        ".dta": lambda: pyreadstat.write_dta(frame, path, **options),
        ".sav": lambda: pyreadstat.write_sav(frame, path, **options),
        ".zsav": lambda: pyreadstat.write_sav(frame, path, compress=True, **options),
        ".xpt": lambda: pyreadstat.write_xport(frame, path, **options),
    }
    writers[path.suffix]()
    return path


def _list_cells(frame, first_format):
    """Yield the row, column, value and format of each cell that is not empty."""
    for column, (name, cells) in enumerate(frame.items()):
        for row, value in enumerate([name, *cells.tolist()]):
            style = "General" if column else first_format
            if not pd.isna(value):
                yield row, column, value, "yyyy-mm-dd" if isinstance(value, datetime) else style


def _save_xlsx(frame, path, first_format="General"):
    book = openpyxl.Workbook()
    for row, column, value, style in _list_cells(frame, first_format):
        book.active.cell(row + 1, column + 1, value).number_format = style
    book.save(path)


def _save_xls(frame, path, first_format="General"):
    book = xlwt.Workbook(style_compression=2)
    sheet = book.add_sheet("data")
    for row, column, value, style in _list_cells(frame, first_format):
        sheet.write(row, column, value, xlwt.easyxf(num_format_str=style))
    book.save(path)
