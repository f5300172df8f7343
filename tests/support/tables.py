"""Small clinical tables, written to files."""

from pathlib import Path

from tests.support.places import SHARED

HEART = SHARED / "data" / "heart"
SITES = ("cleveland", "hungarian", "switzerland", "va")


def clinics(**cells: str) -> list[str]:
    """The CSV lines of 20 patients' 40 rows at two sites; `cells` replaces cells of line 4."""
    names = ("hospital", "patient_id", "age", "chol", "pain", "outcome")
    lines = [",".join(names)]
    for row in range(40):
        site = "ghent" if row < 20 else "lille"
        values = [site, str(row // 2), str(30 + row), str(150 + row), "abc"[row % 3], str(row % 3)]
        if row == 2:
            values = [cells.get(name, value) for name, value in zip(names, values, strict=True)]
        lines.append(",".join(values))
    return lines


def written(folder: Path, lines: list[str], name: str = "clinics.csv") -> Path:
    path = folder / name
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path
