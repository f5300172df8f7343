"""The cloud's side of a vault: a folder with a public key and one unchanging file per visit."""

from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path
from typing import Final

from tclearn.crypto.homomorphic.ckks import CkksEvaluator, EvaluationKeys

from .errors import VaultError
from .files import ModelFile, PublicKeyFile, ResultFile, VisitFile, read
from .scoring import PARAMETERS, Ciphertexts, respell_categories, score_visits

PUBLIC_KEY: Final = "public.key"


class Vault:
    """An existing vault. Files with other names than its own are ignored and never deleted."""

    def __init__(self, folder: Path) -> None:
        if not (folder / PUBLIC_KEY).exists():
            raise VaultError(
                f"{folder} is not a vault: it has no {PUBLIC_KEY}; see tclearn vault new"
            )
        self.folder = folder

    @cached_property
    def public_key(self) -> PublicKeyFile:
        """The owner's public key, read once."""
        return read(PublicKeyFile, self.folder / PUBLIC_KEY)

    def path_of(self, number: int) -> Path:
        """Return the place of a visit."""
        return self.folder / f"{number:06}.visit"

    def visit_count(self) -> int:
        """Return the number of the last visit."""
        return max((int(path.stem) for path in self._visit_paths()), default=0)

    def visits(self) -> Iterator[VisitFile]:
        """Read the visits in order, and refuse a missing, damaged or foreign one."""
        owner = self.public_key.owner
        for number in range(1, self.visit_count() + 1):
            visit = read(VisitFile, self.path_of(number))
            if (visit.owner, visit.number) != (owner, number):
                raise VaultError(f"{self.path_of(number)} is not visit {number} of this vault")
            yield visit

    def screen(self, model: ModelFile, advance: Callable[[], None] = lambda: None) -> ResultFile:
        """Apply an encrypted model to all visits; `advance` is called after each."""
        public = self.public_key
        if model.owner != public.owner:
            raise VaultError(f"the model was encrypted for another vault than {self.folder}")
        if not self.visit_count():
            raise VaultError(f"{self.folder} has no visits; see tclearn vault add")
        absent, cells = [], []
        coded = tuple(
            column
            for column in model.columns
            if (column.bounds or column.rule.gaps.numbers) and not column.is_categorical
        )

        def visit_terms() -> Iterator[Ciphertexts]:
            for visit in self.visits():
                terms = respell_categories(visit.terms, model.columns)
                cells.append(visit.cells)
                lacking = dict(model.weights).keys() - dict(terms).keys()
                columns = {term.column for term in lacking}
                absent.append(tuple(sorted(columns)))
                # A column that was stored in another form counts as missing altogether.
                yield tuple(pair for pair in terms if pair[0].column not in columns)
                advance()

        evaluator = CkksEvaluator(PARAMETERS, EvaluationKeys(public.relinearisation, b""))
        scores = score_visits(visit_terms(), model.weights, evaluator)
        return ResultFile(
            public.owner,
            model.positive,
            tuple(absent),
            scores,
            coded,
            tuple(cells) if coded else (),
            model.cut_off_ppm,
        )

    def remove(self) -> list[Path]:
        """Delete the vault, and return the foreign files that remain in its folder."""
        _ = self.public_key  # another program's public.key is not ours to delete
        for path in (*self._visit_paths(), self.folder / PUBLIC_KEY):
            path.unlink()
        remaining = sorted(self.folder.iterdir())
        if not remaining:
            self.folder.resolve().rmdir()
        return remaining

    def _visit_paths(self) -> list[Path]:
        return list(self.folder.glob("[0-9]" * 6 + ".visit"))
