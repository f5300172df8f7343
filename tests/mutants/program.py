"""The command `tclearn` with a mutant: TCLEARN_MUTANT=NAME python -m tests.mutants.program ...

The mutant is applied on import, because the workers of a study import this module too.
"""

import os
from contextlib import ExitStack

from tclearn.cli.main import main
from tests.mutants.catalogue import MUTANTS
from tests.mutants.held_out import HELD_OUT

applied = ExitStack()
if name := os.environ.get("TCLEARN_MUTANT"):
    applied.enter_context((MUTANTS | HELD_OUT)[name].applied())

if __name__ == "__main__":
    main()
