"""Turns the `data` section of a scenario into the column rules by which a table is read."""

from tclearn.config.schema.data_section import DataSection, LabelSection
from tclearn.fl.data.spec import TableSpec


def optional_table_spec(data: DataSection) -> TableSpec | None:
    """Return the column rules of a scenario; None if its source needs none."""
    has_rules = data.names_outcome or data.merge or data.global_rows
    return build_table_spec(data) if has_rules else None


def build_table_spec(data: DataSection) -> TableSpec:
    """Return the column rules of a scenario, which may be empty."""
    label = data.label
    declared = label if isinstance(label, LabelSection) else None
    arrival, dates = data.arrivals.column if data.arrivals else None, dict(data.columns.dates)
    if arrival is not None:
        dates.setdefault(arrival, "year-first")
    return TableSpec(
        label=data.label_column or "",
        positive=declared.positive if declared and isinstance(declared.positive, tuple) else (),
        positive_class=data.positive_class,
        negative=declared.negative if declared else (),
        targets=data.targets,
        event=data.event,
        censored=data.censored,
        censoring_time=data.censoring_time,
        present=data.findings.present,
        absent=data.findings.absent,
        test=data.test,
        public=data.global_rows,
        site=data.site,
        patient=data.patient_column,
        missing=data.missing.values,
        missing_where=data.missing.where,
        drop_rows=data.missing.drop_rows,
        drop=data.columns.drop,
        categories=data.columns.categories,
        any_case=data.columns.any_case,
        limits=data.columns.limits,
        units=data.columns.units,
        dates=dates,
        arrival=arrival,
        image=data.image,
        mask=data.mask,
        merge=data.merge,
        decimal=data.decimal,
        encoding=data.encoding,
        sheet=data.sheet,
        semantics=data.behaviour,
    )
