"""Lists changes to a scenario, with the keys taken from its schema."""

from tclearn.config.parsing.document import find
from tclearn.config.parsing.grammar import index_fields, list_keys, list_schemas, list_words
from tclearn.loading.scenario import grammar

OF_THE_STUDY = ("scenario", "seed", "description", "expect")
VALUES = {"integer": [3], "number": [0.25], "boolean": [True], "string": ["20 ms"], "array": [[]]}


def list_changes(tree):
    """Each key of the schema and of the base's lists, with a value of each type that it takes."""
    paths = [path for path in index_fields(grammar()) if path[0] not in OF_THE_STUDY]
    lists = [path for path in paths if isinstance(find(tree, path), list) and find(tree, path)]
    for path in lists:
        entry = (*path, len(find(tree, path)) - 1)
        paths += [entry, *((*entry, key) for key in list_keys(list_schemas(entry, grammar())))]
    for path in paths:
        schemas = list_schemas(path, grammar())
        types = str([schema.get("type") for schema in schemas])
        values = [value for name in VALUES if name in types for value in VALUES[name]]
        values = list_words(schemas)[-2:] or values or ["none"]
        if path[0] != "hospitals":  # only a run drops the faults of hospitals that are gone
            yield from ((".".join(map(str, path)), value) for value in values)
