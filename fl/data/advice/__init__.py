"""Guesses, warnings and descriptions of data, for `data check` and the scenario that it proposes.

Nothing here decides how a run reads its data. A guess becomes a key of a scenario, which the user
can see and change, so a word list of this package never changes a stored result. An import contract
keeps the rest of `fl` from using it. Start with `column_inference`, then `column_warnings`.
"""
