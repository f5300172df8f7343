"""The typer application with all commands registered."""

from tclearn.demonstrations.classical import commands as classical
from tclearn.demonstrations.papers import commands as papers
from tclearn.demonstrations.screening import commands as screening
from tclearn.demonstrations.screening.vault import commands as vault
from tclearn.demonstrations.unlearning import commands as unlearning
from tclearn.demonstrations.watermarks import commands as watermarks
from tclearn.demonstrations.watermarks import data_commands as data_marks

from .commands import (
    audit,
    catalog,
    data,
    explore,
    exports,
    ledger,
    quorums,
    reports,
    runs,
    studies,
    threshold,
)
from .root import create_root_app

data.commands.add_typer(data_marks.commands)

app = create_root_app()
app.add_typer(runs.commands)
app.add_typer(screening.commands)
app.add_typer(audit.commands)
app.add_typer(threshold.commands)
app.add_typer(studies.commands)
app.add_typer(explore.commands)
app.add_typer(unlearning.commands)
app.add_typer(reports.commands)
app.add_typer(classical.commands)
app.add_typer(catalog.commands)
app.add_typer(exports.commands)
app.add_typer(watermarks.commands, name="watermark")
app.add_typer(data.commands, name="data")
app.add_typer(ledger.commands, name="ledger")
app.add_typer(quorums.commands, name="quorums")
app.add_typer(papers.commands, name="proof")
app.add_typer(vault.commands, name="vault")
