"""``tclearn vault``: one command for each step that the owner, researcher or cloud takes."""

from functools import partial
from pathlib import Path
from typing import Annotated, Final

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command, group
from tclearn.cli_toolkit.options import DecimalOption
from tclearn.formatting.parts import Facts, Output, Table, dim, unsure

VaultArgument = Annotated[Path, typer.Argument(metavar="VAULT", help="The folder of the vault.")]
KeyOption = Annotated[Path, typer.Option(metavar="FILE", help="The owner's secret key.")]
OutOption = Annotated[Path, typer.Option(metavar="FILE", help="The file to create.")]

_MODEL_READERS: Final = "the researcher, and the vault's owner if they get the encrypted model"

commands = group(
    "Keep a person's visits encrypted for years, and screen them with later models.",
    "vault new cloud/anna --key anna/secret.key",
    "vault add cloud/anna anna/visit.csv --key anna/secret.key",
    "vault model lab/run --for anna/secret.key.pub --out cloud/anna.model",
    "vault screen cloud/anna cloud/anna.model --out anna/result",
    "vault open anna/result --key anna/secret.key",
)


@command(commands, "vault new cloud/anna --key anna/secret.key")
def new(vault: VaultArgument, key: KeyOption) -> Output:
    """Owner: create an empty vault and its secret key."""
    from .files import fingerprint
    from .owner import create_vault, own_public_key
    from .store import PUBLIC_KEY

    store = create_vault(vault, key)
    return _facts(
        {
            "vault": vault,
            "public_key": vault / PUBLIC_KEY,
            "copy_for_researchers": own_public_key(key),
            "fingerprint": fingerprint(store.public_key.owner),
            "secret_key": key,
        },
        "Back up the secret key: nothing else opens the vault.",
    )


@command(commands, "vault add cloud/anna visit.csv --key secret.key --category sex=F,M")
def add(
    vault: VaultArgument,
    table: Annotated[Path, typer.Argument(metavar="TABLE", help="One row for each visit.")],
    key: KeyOption,
    category: Annotated[
        list[str] | None,
        typer.Option(metavar="COLUMN=A,B", help="A categorical column and all its values."),
    ] = None,
    ignore: Annotated[
        list[str] | None, typer.Option(metavar="COLUMN", help="A column to leave out.")
    ] = None,
    missing: Annotated[
        list[str] | None, typer.Option(metavar="TEXT", help="A marker of missing values.")
    ] = None,
    decimal: DecimalOption = None,
    model: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE", help="Parse values in the same way as this model's training data."
        ),
    ] = None,
) -> Output:
    """Owner: encrypt visits into a vault."""
    from tclearn.text import normalise_text

    from .files import ModelFile, fingerprint, read
    from .owner import VaultOwner
    from .store import Vault
    from .visits import read_visits

    declared = (declaration.partition("=") for declaration in category or ())
    categories = {
        normalise_text(name): _names(values, "--category") for name, _, values in declared
    }
    owner, store = VaultOwner(key), Vault(vault)
    visits = read_visits(
        table,
        categories=categories,
        ignore=[normalise_text(name) for name in ignore or ()],
        missing=missing or (),
        decimal=decimal,
        model=() if model is None else read(ModelFile, model).columns,
    )
    with progress_bar() as bar:
        for done, visit in enumerate(visits):
            bar.step("encrypting visits", done, len(visits))
            owner.add(store, visit)
    return _facts(
        {
            "added": len(visits),
            "visits": store.visit_count(),
            "columns": list(visits[0].cells),
            "fingerprint": fingerprint(store.public_key.owner),  # `add` compared it with the key
        }
    )


@command(commands, "vault model runs/screening --for secret.key.pub --out anna.model")
def model(
    run: Annotated[
        Path, typer.Argument(metavar="RUN", help="A run with a logistic model."), MAY_BE_PACKED
    ],
    public_key: Annotated[
        Path, typer.Option("--for", metavar="FILE", help="The public key, from its owner.")
    ],
    out: OutOption,
) -> Output:
    """Researcher: encrypt the model of a run for one vault."""
    from tclearn.osutil.files import write_new

    from .files import PublicKeyFile, fingerprint, read, to_bytes
    from .researcher import encrypt_run_model

    with progress_bar() as bar:
        bar.step("loading and encrypting the model")
        encrypted = encrypt_run_model(run, read(PublicKeyFile, public_key))
    write_new({out: to_bytes(encrypted)}, parents=True)
    return _facts(
        {
            "model": out,
            "estimates": encrypted.positive,
            "readable_by": _MODEL_READERS,
            "fingerprint": fingerprint(encrypted.owner),
        },
        "Compare the fingerprint with the owner's: whoever made this key can read the model.",
    )


@command(commands, "vault screen cloud/anna anna.model --out result")
def screen(
    vault: VaultArgument,
    model: Annotated[
        Path,
        typer.Argument(
            metavar="MODEL", help="An encrypted model, or a run if the researcher screens."
        ),
        MAY_BE_PACKED,
    ],
    out: OutOption,
) -> Output:
    """Cloud: apply an encrypted model to all visits, without a secret key."""
    from tclearn.osutil.files import write_new

    from .files import ModelFile, fingerprint, read, to_bytes
    from .store import Vault

    store = Vault(vault)
    with progress_bar() as bar:
        advance = partial(bar.advance, bar.add_task("screening", total=store.visit_count()))
        if model.is_dir():
            from .researcher import encrypt_run_model

            encrypted, readers = encrypt_run_model(model, store.public_key), "anybody with the run"
        else:
            encrypted, readers = read(ModelFile, model), _MODEL_READERS
        result = store.screen(encrypted, advance)
    write_new({out: to_bytes(result)}, parents=True)
    return _facts(
        {
            "result": out,
            "visits": len(result.absent),
            "model_readable_by": readers,
            "fingerprint": fingerprint(result.owner),
        }
    )


@command(commands, "vault open result --key secret.key", name="open")
def open_result(
    file: Annotated[Path, typer.Argument(metavar="RESULT", help="The file from vault screen.")],
    key: KeyOption,
) -> Output:
    """Owner: decrypt a result, rounded to whole percent, and classify each visit."""
    from tclearn.simulation.runs.summary_parts.screening import describe_threshold

    from .errors import VaultError
    from .files import ResultFile, read
    from .owner import VaultOwner

    result, owner = read(ResultFile, file), VaultOwner(key)
    misread = owner.explain_misread(result)
    withheld = [f"Visit {n} has no score: {reason}" for n, reason in misread.items()]
    if len(misread) == len(result.absent) > 0:
        raise VaultError(withheld[0])
    rows, visits = [], []
    decrypted = zip(owner.percents(result), owner.classify(result), result.absent, strict=True)
    for n, (percent, is_positive, absent) in enumerate(decrypted, 1):
        percent_text, answer = f"{percent} %", "yes" if is_positive else "no"
        visit = {"visit": n, "percent": percent, "absent": absent, "above_cut_off": is_positive}
        if n in misread:
            percent_text = answer = "-"
            visit |= {"percent": None, "above_cut_off": None}
        rows.append((str(n), percent_text, ", ".join(absent) or "-", answer))
        visits.append(visit)
    header = ("visit", f"probability of {result.positive}", "columns not stored", "above cut-off")
    cut_off = f"The cut-off is {describe_threshold(result.cut_off)}."
    notes = [*map(unsure, withheld), dim("Rounded, because exact CKKS results leak the key.")]
    data = {"positive": result.positive, "visits": visits, "remarks": withheld}
    return Output([Table(header, rows), cut_off, *notes], data | {"cut_off": result.cut_off})


@command(
    commands, "vault volunteer cloud/anna --key k --study memory --columns Age,MMSE --out a.csv"
)
def volunteer(
    vault: VaultArgument,
    key: KeyOption,
    study: Annotated[str, typer.Option(metavar="NAME", help="Each study gets its own pseudonym.")],
    columns: Annotated[str, typer.Option(metavar="A,B", help="The columns that were agreed to.")],
    out: OutOption,
    join: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The study's table so far.")
    ] = None,
    age: Annotated[
        str | None,
        typer.Option(metavar="A,B", help="Columns to group in ranges of ten; by default the ages."),
    ] = None,
    identifying: Annotated[
        str | None,
        typer.Option(metavar="A,B", help="Columns that an outsider may know; by default all."),
    ] = None,
) -> Output:
    """Owner: release agreed columns for training, pseudonymised."""
    from tclearn.osutil.files import write_patient_file
    from tclearn.text import normalise_text

    from . import volunteering
    from .owner import VaultOwner
    from .store import Vault

    agreed, owner = _names(columns, "--columns"), VaultOwner(key)
    ages = volunteering.age_columns(agreed) if age is None else _names(age, "--age")
    identifying_columns = agreed if identifying is None else _names(identifying, "--identifying")
    if others := {*ages, *identifying_columns} - {*agreed}:
        raise typer.BadParameter(f"{min(others)!r} is not among --columns")
    records = owner.records(Vault(vault))
    rows = volunteering.release_records(
        records, agreed, ages, owner.pseudonym(normalise_text(study))
    )
    if join is not None:
        rows = volunteering.join_cohort(join, rows)
    out.parent.mkdir(parents=True, exist_ok=True)
    write_patient_file(out, volunteering.as_csv(rows))
    return _facts(
        {
            "table": out,
            "people": len({row[volunteering.PATIENT] for row in rows}),
            "in_decades": ages,
            "released_exactly": [name for name in agreed if name not in ages],
            "identifying": identifying_columns,
            "people_with_rarest_combination": volunteering.rarest_count(rows, identifying_columns),
        },
        "The table is pseudonymised, not anonymous.",
    )


@command(commands, "vault remove cloud/anna --yes")
def remove(
    vault: VaultArgument,
    yes: Annotated[bool, typer.Option("--yes", help="Confirm the deletion.")] = False,
) -> Output:
    """Owner or cloud: delete a vault; this needs no key."""
    from .errors import VaultError
    from .store import Vault

    store = Vault(vault)
    count = store.visit_count()
    if not yes:
        raise VaultError(f"this deletes all visits of {vault} for good; confirm with --yes")
    return _facts(
        {"visits_removed": count, "other_files_kept": [str(path) for path in store.remove()]},
        "Destroy the secret key and its backups to make copies of the vault unreadable.",
    )


def _names(text: str, option: str) -> list[str]:
    from tclearn.text import normalise_text

    names = [normalise_text(name) for name in text.split(",")]
    if not all(names):
        raise typer.BadParameter("expected names separated by commas", param_hint=option)
    return names


def _facts(facts: dict[str, Path | str | int | list[str]], warning: str = "") -> Output:
    rows = [
        (
            name.replace("_", " "),
            (", ".join(value) or "-") if isinstance(value, list) else str(value),
        )
        for name, value in facts.items()
    ]
    data = {name: str(value) if isinstance(value, Path) else value for name, value in facts.items()}
    return Output([Facts(rows), *([unsure(warning)] if warning else [])], data)
