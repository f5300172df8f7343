"""The public functions, which `tclearn` exports.

`import tclearn` loads this module, so each function imports what it needs only when it is called.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal

from . import lazy


def run(
    scenario: "str | Path | Mapping[str, Any]",
    out: str | Path | None = None,
    *,
    settings: "lazy.Settings" = (),
    seed: int | None = None,
    data: "lazy.DataFrame | None" = None,
    label: str | None = None,
    site: str | None = None,
    patient: str | None = None,
    workers: int | None = None,
    resume: bool = False,
    on_result: Callable[[dict[str, Any]], object] | None = None,
    allow_code: bool = False,
) -> "lazy.RunResult":
    """Run a scenario or resume its run, and return its results.

    Args:
        scenario: A built-in name, the path of a YAML file, YAML text, or a mapping of keys.
        out: The directory to write; by default ``runs/NAME``. If it exists, the run uses the next
            free number, such as ``runs/NAME-2``, unless `resume` is true.
        settings: Changes, such as ``{"rounds": 5}``, or ``["rounds=5"]`` as ``--set`` takes them. A
            key that accepts your own code takes its path, module or source text, or a class or
            function whose file can be found.
        seed: Replaces the scenario's seed.
        data: A frame to train on instead of the scenario's source; saved as ``out`` plus ``.csv``.
            The other keys of `data` stay, as far as they apply to the frame.
        label: The outcome column of `data`.
        site: The site column of `data`; each site becomes a hospital.
        patient: The column of patient ids in `data`, or ``"each-row"`` if no patient has several
            rows. A frame needs one of the two.
        workers: The number of worker processes, which does not affect the results. By default,
            a large model uses one per CPU, and a small one trains in this process.
        resume: Continue the run in `out`, or start it there if there is none. Without `out`,
            continue the only equal and unfinished one in ``runs``, or the run whose directory is
            given as `scenario`. A run that has ended is only opened.
        on_result: A function that gets each block's row of `rounds`, as a dictionary, when the
            block is decided; a resumed run decides its stored blocks again. If it raises an
            exception, the run stops as after Ctrl-C, and then raises that exception.
        allow_code: Whether the Python files that the scenario names may run.

    Raises:
        ScenarioError: The scenario is invalid, or does not fit the data.
        DataError: The data cannot be used for training.
        StoreError: The run cannot be written, or cannot be resumed with this scenario and data.
        EngineError: The number of workers is invalid, or they cannot start or were lost too often.
        KeyboardInterrupt: The run was interrupted; its recorded blocks are kept.

    Examples:
        >>> run = tclearn.run("quickstart", "runs/first", settings={"rounds": 5})
        >>> run.status
        'finished'
        >>> run.facts.accepted, run.facts.rejected
        (4, 1)
    """
    from tclearn.osutil.library_call import library_call

    from .running import Request, run_from_source

    roles = {"label": label, "site": site, "patient": patient}
    place = None if out is None else Path(out)
    request = Request(scenario, place, settings, seed, data, roles, workers, resume)
    with library_call(allow_code=allow_code):
        return run_from_source(request, on_result)


def check(
    data: "lazy.DataFrame | str | Path",
    *,
    label: str | None = None,
    site: str | None = None,
    patient: str | None = None,
    settings: "lazy.Settings" = (),
) -> "lazy.DataDictionary":
    """Summarise each column of a data set, and flag suspicious values.

    Args:
        data: A frame, or the path of a table or of a scenario.
        label: The outcome column. Without it, the result lists the columns that could fit.
        site: The site column. Without it, the patients are divided at random.
        patient: The column of patient ids, or ``"each-row"`` if no patient has several rows.
        settings: Further choices, as in `run`, such as ``{"data.confirmed": ["weight"]}``.

    Raises:
        DataError: The data cannot be read.
        ScenarioError: The scenario is invalid, or there is no such column.

    Examples:
        >>> import pandas as pd
        >>> frame = pd.DataFrame({"age": [None, *range(41, 80)], "relapse": [0, 1] * 20})
        >>> columns = tclearn.check(frame, label="relapse", patient="each-row").columns
        >>> print(columns.loc["age", "missing"])
        1
    """
    from tclearn.config.overrides.python_overrides import to_cli_settings
    from tclearn.osutil.library_call import library_call
    from tclearn.reports.data.dictionary import DataDictionary, check_data_source

    with library_call():
        roles = {"label": label, "site": site, "patient": patient}
        return DataDictionary(check_data_source(data, roles, to_cli_settings(settings, "check")))


def study(
    name: "str | Path | Mapping[str, Any]",
    out: str | Path | None = None,
    *,
    settings: "lazy.Settings" = (),
    seed: int | None = None,
    data: "lazy.DataFrame | None" = None,
    label: str | None = None,
    site: str | None = None,
    patient: str | None = None,
    workers: int | None = None,
    scheduler: "lazy.Scheduler | None" = None,
    quick: bool = False,
    resume: bool = False,
    on_result: Callable[[dict[str, Any]], object] | None = None,
    allow_code: bool = False,
) -> "lazy.StudyResults":
    """Run or resume a study, and return its results.

    Args:
        name: A built-in name, the path of a YAML file, YAML text, or a mapping of keys.
        out: The directory to write or resume; by default a new one, ``studies/NAME``.
        settings: See `run`.
        seed: Replaces the study's seed.
        data: A frame to train on, as in `run`.
        label: The outcome column of `data`.
        site: The site column of `data`; each site becomes a hospital.
        patient: The column of patient ids in `data`.
        workers: Local processes; by default one per CPU.
        scheduler: Compute on a Dask cluster instead: its address, scheduler file or `Client`.
        quick: Stop after the first passes, with provisional thresholds.
        resume: Continue a study with custom code in `out`. Without this, its folder is refused,
            because the code may read files that have changed. Other studies always continue there.
            Without `out`, continue the only one in ``studies`` that fits.
        on_result: A function that gets each row of `replications`, as a dictionary, once it is
            certain to be in the result. A resumed study also passes its stored rows. Exceptions
            are treated as in `run`.
        allow_code: Whether the Python files that the study names may run.

    Raises:
        ScenarioError: The study is invalid.
        StudyError: The directory is occupied and cannot be resumed, or the cluster cannot be used.

    Examples:
        >>> smaller = {"sweep": {"hospitals": [4, 7]}, "replications": 10, "expect": []}
        >>> study = tclearn.study("round-latency", "studies/latency", settings=smaller, workers=1)
        >>> study.cells["hospitals"].tolist()
        [4, 7]
    """
    from tclearn.osutil.library_call import library_call

    from .running import Request, run_study_from_source

    roles = {"label": label, "site": site, "patient": patient}
    place = None if out is None else Path(out)
    request = Request(name, place, settings, seed, data, roles, workers, resume)
    with library_call(allow_code=allow_code):
        return run_study_from_source(request, scheduler, on_result, quick=quick)


def threshold(
    scenario: "str | Path | Mapping[str, Any]",
    out: str | Path | None = None,
    *,
    margin: float = 3,
    seeds: int | None = None,
    attackers: int | None = None,
    quick: bool = False,
    settings: "lazy.Settings" = (),
    seed: int | None = None,
    data: "lazy.DataFrame | None" = None,
    label: str | None = None,
    site: str | None = None,
    patient: str | None = None,
    workers: int | None = None,
    scheduler: "lazy.Scheduler | None" = None,
    resume: bool = False,
    allow_code: bool = False,
) -> "lazy.FaultTolerance":
    """Find how many attackers it takes to spoil the model, halt the ledger or fork it.

    Args:
        scenario: See `run`. Its `poison` faults join the search, and other faults are left out.
        out: The directory to write; by default ``studies/NAME-threshold``. If it exists, the next
            free number is used, unless `resume` is true.
        margin: The tolerated drop of the score on T, in points.
        seeds: The training runs behind each mean score; by default 5 to 80, as needed.
        attackers: The only number of hospitals that attack the model; by default, one is added
            at a time.
        quick: Give a provisional answer from a few attacks and runs.
        settings: See `run`.
        seed: Replaces the scenario's seed.
        data: A frame to train on, as in `run`.
        label: The outcome column of `data`.
        site: The site column of `data`; each site becomes a hospital.
        patient: The column of patient ids in `data`.
        workers: Local processes; by default one per CPU.
        scheduler: See `study`.
        resume: Continue the measurement in `out`, or start it there if there is none. Without
            `out`, continue the only equal one in ``studies``.
        allow_code: Whether the Python files that the scenario names may run.

    Raises:
        ScenarioError: The scenario is invalid, or cannot be studied.
        StudyError: The directory contains another measurement, or the cluster cannot be used.
        StoreError: The results cannot be written.

    Examples:
        >>> scenario = {"scenario": "tiny", "hospitals": 4, "rounds": 1}
        >>> result = tclearn.threshold(scenario, quick=True, workers=1)
        >>> result.thresholds["fork"].tolerated
        1
    """
    from tclearn.osutil.library_call import library_call

    from .running import Request, measure_tolerance_of_source

    roles = {"label": label, "site": site, "patient": patient}
    place = None if out is None else Path(out)
    request = Request(scenario, place, settings, seed, data, roles, workers, resume)
    with library_call(allow_code=allow_code):
        return measure_tolerance_of_source(
            request, scheduler, margin, seeds, attackers, quick=quick
        )


def load_run(directory: str | Path) -> "lazy.RunResult":
    """Open a run as tables, from its directory or its archive.

    Raises:
        ReportError: The directory is not a run, or its summary cannot be read.
        StoreError: The archive is damaged, or exceeds a limit.

    Examples:
        >>> run = tclearn.load_run("runs/first")
        >>> run.rounds["type"].tolist()
        ['accepted', 'accepted', 'accepted', 'accepted', 'rejected', 'end']
    """
    from tclearn.simulation.runs.reading.results import load_run as load

    return load(directory)


def load_study(directory: str | Path) -> "lazy.StudyResults":
    """Open the results of a study as tables.

    Raises:
        ReportError: The directory is not a study, or its results cannot be read.

    Examples:
        >>> study = tclearn.load_study("studies/latency")
        >>> len(study.replications)
        20
    """
    from tclearn.studies.results import load_study as load

    from .study import present_study

    return present_study(load(directory))


def audit(
    directory: "lazy.RunResult | str | Path",
    *,
    level: str = "L3",
    anchor: str | Path | None = None,
    replicas: Sequence[str | Path] = (),
    policy: str | Path | None = None,
    data: str | Path | None = None,
    tolerance: str | float | None = None,
    workers: int | None = None,
    allow_code: bool = False,
) -> "lazy.AuditReport":
    """Audit a run, as ``tclearn audit`` does.

    In a condition, the report is true only if its judgement is ``VALID``.

    Args:
        directory: The directory or archive of a run, or what `run` returned.
        level: ``L0`` to ``L3`` check the ledger. ``L4`` repeats the validation, and ``L5`` also
            the training and the simulation.
        anchor: An anchor that was kept outside the run.
        replicas: Replicas that were kept elsewhere, to compare with.
        policy: A witness policy to satisfy.
        data: The data of the run, if they have moved.
        tolerance: From ``L4``, accept models this close to the recomputed ones, as a share of the
            round's step: ``"0.1%"`` or ``0.001``.
        workers: From ``L4``, see `run`.
        allow_code: Whether the Python files of the run may run.

    Raises:
        StoreError: There is no ledger, or a file cannot be read.
        Error: An argument is invalid, or does not fit the level.

    Examples:
        >>> report = tclearn.audit("runs/first", level="L4")
        >>> print(report.judgement)
        VALID
    """
    from tclearn.osutil.heartbeat import Status, heartbeat
    from tclearn.osutil.library_call import library_call

    from .analyses import audit_directory

    with library_call(allow_code=allow_code), heartbeat(Status("auditing")):
        return audit_directory(
            directory,
            level=level,
            anchor=anchor,
            replicas=replicas,
            policy=policy,
            data=data,
            tolerance=tolerance,
            workers=workers,
        )


def replay(
    directory: "lazy.RunResult | str | Path",
    *,
    data: str | Path | None = None,
    allow_code: bool = False,
) -> "lazy.Replay":
    """Repeat a run from its inputs, and compare its blocks, models, trace, summary and tables.

    In a condition, the result is true only if its exit status is 0.

    Args:
        directory: The directory or archive of a run, or what `run` returned.
        data: The data of the run, if they have moved.
        allow_code: Whether the Python files of the run may run.

    Raises:
        ReportError: The directory is not a run.
        ScenarioError: `data` is not the data set of the run.

    Examples:
        >>> replay = tclearn.replay("runs/first")
        >>> replay.exit_status  # 0 means that everything was compared, and is equal
        0
    """
    from tclearn.osutil.heartbeat import Status, heartbeat
    from tclearn.osutil.library_call import library_call

    from .analyses import replay_directory

    with library_call(allow_code=allow_code), heartbeat(Status("replaying")):
        return replay_directory(directory, data)


def report(
    directory: "lazy.RunResult | lazy.StudyResults | str | Path",
    out: str | Path | None = None,
    *,
    slots: Sequence[int] = (),
    figures: str | Path | None = None,
    figure_format: Literal["svg", "pdf", "png"] = "svg",
    allow_code: bool = False,
) -> Path:
    """Write the results of a run, a study or a threshold as one HTML page, and return its path.

    Args:
        directory: A directory of results, the archive of a run, or what `run` or `study` returned.
        out: The HTML file to write; by default next to the directory.
        slots: The slots of a run whose messages are drawn, besides the notable ones.
        figures: A directory for a file of each chart.
        figure_format: The format of those files.
        allow_code: Whether the Python files of the run or study may run.

    Raises:
        ReportError: The directory has no such results, or they are damaged.
        StoreError: A file cannot be written.

    Examples:
        >>> page = tclearn.report("runs/first")
        >>> page.name
        'first.report.html'
    """
    from tclearn.osutil.library_call import library_call

    from .analyses import report_directory

    with library_call(allow_code=allow_code):
        return report_directory(directory, out, slots, figures, figure_format)


def share(
    directory: "lazy.RunResult | str | Path",
    out: str | Path,
    *,
    consent: bool = False,
    files_key: bool = False,
    force: bool = False,
) -> "lazy.SharedCopy":
    """Copy the public files of a run for an outsider, and audit the copy.

    Args:
        directory: The directory of a run, or what `run` returned.
        out: The directory to write; it must be new or empty.
        consent: Add the hospitals' lists of patients' ids, so that an audit counts withdrawals.
        files_key: Add the key of encrypted models and proofs.
        force: Copy a run although its masks, keys or noise follow from the seed, or its models
            hold the state of your own rule.

    Raises:
        ReportError: The directory is not a run.
        StoreError: The copy would give away secrets, or cannot be written.

    Examples:
        >>> copy = tclearn.share("runs/first", "public")
        >>> print(copy.report.judgement)
        VALID
    """
    from tclearn.osutil.library_call import library_call

    from .analyses import share_directory

    with library_call():
        return share_directory(
            directory, Path(out), consent=consent, files_key=files_key, force=force
        )


def pack(
    directory: "lazy.RunResult | str | Path", out: str | Path | None = None
) -> "lazy.PackedRun":
    """Compress a run into one archive, which is as sensitive as the run.

    Args:
        directory: The directory of a run or of a shared copy, or what `run` returned.
        out: The file to write; by default ``directory`` plus ``.tar.zst``.

    Raises:
        ReportError: The directory is not a run.
        StoreError: The run has links or exceeds a limit; the file exists or cannot be written.

    Examples:
        >>> archive = tclearn.pack("runs/first")
        >>> archive.path.name
        'first.tar.zst'
        >>> tclearn.load_run(archive.path).status
        'finished'
    """
    from tclearn.osutil.library_call import library_call

    from .analyses import pack_directory

    with library_call():
        return pack_directory(directory, None if out is None else Path(out))


def compare(*runs: "lazy.RunResult | str | Path") -> "lazy.Comparison":
    """Compare 2 to 10 runs: their settings, results and costs.

    Raises:
        ReportError: An argument is not a run, or there are too few or too many.

    Examples:
        >>> shorter = tclearn.run("quickstart", "runs/shorter", settings={"rounds": 4})
        >>> comparison = tclearn.compare("runs/first", shorter)
        >>> [row.name for row in comparison.sections["scenario"]]  # the settings that differ
        ['rounds']
    """
    from tclearn.osutil.library_call import library_call

    from .analyses import compare_results

    with library_call():
        return compare_results(runs)


def quorums(
    source: "str | Path | Mapping[str, Any]",
    *,
    merge_by: str | None = None,
    without: Sequence[str] = (),
    limit: str | float = "30 s",
) -> "lazy.QuorumAnalysis":
    """Find the nodes that can halt a network by crashing, or fork it if they are Byzantine.

    Args:
        source: A scenario as `run` takes it, or a file of stellarbeat, MobileCoin or stellar-core.
        merge_by: An attribute of the nodes: those with the same value are faulty together.
        without: Nodes or groups that have failed, such as `country=belgium`.
        limit: The time for all questions together; a number is in seconds.

    Raises:
        ScenarioError: The file is invalid, or a name matches no node.

    Examples:
        >>> analysis = tclearn.quorums("quickstart")
        >>> analysis.intersection
        True
        >>> len(analysis.blocking.members)  # the fewest of its five hospitals that can halt it
        2
    """
    from .analyses import analyse_quorums

    return analyse_quorums(source, merge_by, without, limit)
