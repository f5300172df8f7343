"""Guesses what the user meant by an invalid key or value, and says how to write that.

Most advice follows from the grammar (the JSON Schema): a key may belong to another section, and a
value to a neighbouring key. `names.vocabulary` adds the terms of other tools. The advice starts
with a semicolon, and is appended to the error message.
"""

from collections.abc import Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Final, NamedTuple

from ..errors import sanitise_input
from ..mistakes import Path
from ..names.hints import (
    explain,
    find_fitting,
    find_synonyms,
    find_typos,
    fold_name,
    offer,
    standard_key,
    suggest_known,
    suggestion,
)
from ..names.vocabulary import (
    ATTACK_EXAMPLES,
    COMPANIONS,
    COUNT_WORDS,
    FAULT_EXAMPLES,
    FAULT_WORDS,
    KEY_SYNONYMS,
    LATENCY_EXAMPLE,
    NESTED_EXAMPLES,
    QUORUM_SET_EXAMPLE,
    SECTION_EXAMPLES,
    SLICES_ADVICE,
    STUDY_EXAMPLES,
    TOPICS,
    FaultExample,
)
from ..schema.removal import is_removable
from .grammar import (
    FILLS_HOSPITALS,
    JsonSchema,
    descend,
    find_meaning,
    follow,
    index_fields,
    list_keys,
    list_paths,
    list_schemas,
    list_words,
)
from .trial import find_prerequisites
from .yaml_loader import dotted

_VAGUE: Final = frozenset({"all", "any", "auto", "never", "none", "random"})
"""Values that do not tell which key was meant."""

_RARELY_OF_FAULTS: Final = frozenset(
    {"count", "hospital", "probability", "threshold", "validators"}
)
"""Keys that some fault has, but that more likely mean something else on an axis."""

_QUORUM_FILE_SUFFIXES: Final = (".json", ".yaml", ".yml", ".cfg")
_EXAMPLE: Final = "write a line such as"


class Repair(NamedTuple):
    """The edit that applies a hint to a file. By default it only removes the invalid key."""

    home: Path = ()
    """The path to which the value moves, relative to the mapping that holds the invalid key."""
    is_elsewhere: bool = False
    """Whether `home` begins at the top of the file instead."""
    values: Mapping[str, object] = MappingProxyType({})
    """The keys and values that replace the invalid key."""
    old_key: str = ""
    """The key to remove, if the mistake names another one."""


class Advice(NamedTuple):
    """What to do about a refused key or value."""

    text: str
    """The end of the message."""
    repair: Repair | None = None
    """The edit that follows the advice; None if only the user can tell what was meant."""
    meant: Sequence[str] = ()
    """The keys of the same mapping that the advice suggests; they are not also reported as
    missing."""


def advise_on_key(loc: Path, value: object, grammar: JsonSchema) -> Advice:
    """Advise on the unknown key at one of pydantic's locations."""
    section, schemas = follow(loc[:-1], grammar)
    allowed = list_keys(schemas)
    typed = str(loc[-1])
    key = standard_key(typed)

    # The location of a fault's key also has its kind and its attack.
    for place in loc[:-1] or ("study" if _is_study(grammar) else "scenario",):
        if explanation := explain(str(place), typed):
            return Advice(f"; {explanation}")
    counts = key in COUNT_WORDS or (key == "hospitals" and isinstance(value, int))
    if counts and "hospital" in allowed:  # `hospital: 2` would be the second one
        text = "; name the hospitals instead, such as 'hospital: [1, 2]'"
        return Advice(text, meant=["hospital"])
    if counts and loc[-2:-1] == ("split",):
        return Advice("; the number of attackers is 'faulty'", Repair(("faulty",)))

    synonyms = find_synonyms(typed, allowed)
    fitting = find_fitting(typed, allowed)
    # A study's own sections share many words with a scenario, but few keys.
    is_near = fitting if section and _is_study(grammar) else synonyms or find_typos(typed, allowed)
    in_list = any(isinstance(step, int) for step in section)
    of_other_kind = key in list_keys(list_schemas(section, grammar))
    may_be_misplaced = not (in_list or of_other_kind or is_near)
    elsewhere = _advise_elsewhere(section, typed, value, grammar)
    if may_be_misplaced and (advice := next(elsewhere, None)):
        return advice._replace(text=f"; {'at the top level, ' if section else ''}{advice.text}")

    meanings = {name: find_meaning(descend(schemas, name, grammar)) for name in allowed}
    text = f"; {suggest_known(typed, allowed, meanings)}"
    if len(fitting) > 1:
        return Advice(text, meant=fitting)
    example = show_example(loc, grammar, " For") if synonyms else ""
    return Advice(text + example, Repair(tuple(fitting)), fitting)


def advise_on_axis(typed: str, value: object, roots: Sequence[str], grammar: JsonSchema) -> Advice:
    """Advise on a dotted key of an axis that begins with none of the `roots`."""
    root, *rest = typed.split(".")
    if explanation := explain("study", root):
        return Advice(f"; {explanation}")
    if find_synonyms(root, ["replications"]):
        return Advice("; write a line such as 'replications: 20' next to 'sweep'")

    paths = [path for path in list_paths(grammar) if _as_typed(path)[0] in roots]
    homes = _find_homes(root, paths)
    if homes == [("faulty",)] and not rest:
        homes = [("faulty", "count" if isinstance(value, int) else "fault")]
    is_of_fault = root in list_keys(list_schemas(("scenario", "faults", 0), grammar))
    if is_of_fault and root not in _RARELY_OF_FAULTS:
        return Advice(f"; for a fault, write 'faulty.fault.{root}' or 'faults.0.{root}'")
    if not homes:
        return Advice(f"; {suggest_known(root, roots)}")
    meanings = {
        dotted((*_as_typed(path), *rest)): find_meaning(list_schemas((*path, *rest), grammar))
        for path in homes
    }
    repair = Repair((*_as_typed(homes[0]), *rest)) if len(homes) == 1 else None
    return Advice(f"; {offer(meanings)}", repair)


def advise_on_section(path: Path, value: object, grammar: JsonSchema) -> str:
    """Advise on a value that stands in the place of a section; empty if there is no advice."""
    if path[:1] == ("faults",):
        return f"; for example: {_write_fault(FAULT_EXAMPLES['poison'], grammar)}"
    if path == ("faulty", "fault") and isinstance(value, list):
        return "; give one fault; 'accepts: true' lets poisoners also vote for their models"
    if path[-2:-1] == ("quorum_sets",) and isinstance(value, list):
        return f"; {SLICES_ADVICE}"
    if path[-1:] == ("quorum_sets",) and str(value).lower().endswith(_QUORUM_FILE_SUFFIXES):
        return "; to simulate a file's network, convert it: tclearn quorums FILE --scenario OUT"
    if _is_study(grammar) and path[0] in STUDY_EXAMPLES:
        return f"; {_EXAMPLE} {path[0]}: {STUDY_EXAMPLES[str(path[0])]}"
    if explanation := explain(str(path[-1]), str(value)):
        return f"; {explanation}"
    if _means_off(value):
        return _advise_on_off(path) or "; leave the key out to get its default"
    below = [child for child in list_paths(grammar) if child[:-1] == path]
    if advice := next(_advise_by_value(value, below, grammar), ""):
        return f"; {advice}"
    for section, example in NESTED_EXAMPLES.items():
        if path[:2] == section and len(path) <= 3:
            return f"; {_EXAMPLE} {_write_line(section, example)}"
    if path[0] in SECTION_EXAMPLES and (len(path) == 1 or path[0] == "tags"):
        return f"; {_advise_line(_write_line(path[:1], SECTION_EXAMPLES[str(path[0])]), _EXAMPLE)}"
    return f"; its keys are {', '.join(str(child[-1]) for child in below)}" if below else ""


def advise_on_list(loc: Path, value: object, grammar: JsonSchema) -> str:
    """Advise on a value that stands in the place of a list, at one of pydantic's locations."""
    if loc == ("expect",):
        return f"; {_EXAMPLE} expect: {STUDY_EXAMPLES['expect']}"
    if isinstance(value, dict):
        return (
            show_example(loc, grammar)
            or "; begin each entry with '- ', or put them between [ and ]"
        )
    if _means_off(value):
        return "; write []"
    if loc == ("faults",):
        return f"; {_EXAMPLE} faults: {SECTION_EXAMPLES['faults']}"
    if loc[-1] == "hospitals":  # a number was probably their count
        return "; name the hospitals, such as [1, 2, 3]"
    return show_example(loc, grammar) or f"; write [{_write_value(value)}]"


def _means_off(value: object) -> bool:
    return value is False or value in ("no", "none", "off")


def _advise_on_off(path: Path) -> str:
    takes_none = is_removable(dotted(path)) or path == ("validation",)
    return f"; write {_write_line(path, 'none')}" if takes_none else ""


def advise_on_word(path: Path, value: object, words: Sequence[str], grammar: JsonSchema) -> Advice:
    """Advise on a value that is none of the fixed `words` of its key; the text may be empty."""
    typed = _write_value(value)
    if _means_off(value) and (line := _advise_on_off(path)):
        return Advice(line)
    if explanation := explain(str(path[-1]), typed):
        return Advice(f"; {explanation}")
    fitting = find_fitting(typed, words)
    if len(fitting) == 1:
        needs = "" if path[0] == "faults" else _name_prerequisites(_write_line(path, fitting[0]))
        if needs:
            return Advice(f"{suggestion(typed, words)} That also needs {needs}")
        return Advice(suggestion(typed, words), Repair(values={str(path[-1]): fitting[0]}))
    if path in (("question", "kind"), ("faulty", "count")) or path[-1] == "thresholds":
        return Advice(advise_on_section(path, value, grammar))
    siblings = [(*path[:-1], key) for key in list_keys(list_schemas(path[:-1], grammar))]
    line = next(_advise_by_value(_find_kind(value), siblings, grammar), "")
    return Advice(f"; {line}" if line else suggestion(typed, words))


def advise_on_tag(key: str, mapping: Mapping[str, object], schemas: list[JsonSchema]) -> Advice:
    """Advise on a mapping whose `key`, such as `kind`, selects no schema; the text may be empty."""
    written = next((name for name in (key, *KEY_SYNONYMS[key].split()) if name in mapping), None)
    if written is None:
        if key == "distribution" and any(find_synonyms(name, ["high"]) for name in mapping):
            return Advice("; for example: {distribution: uniform, low: 10 ms, high: 50 ms}")
        return Advice(f"; for example: {LATENCY_EXAMPLE}" if key == "distribution" else "")
    typed = _write_value(mapping[written])
    if explanation := explain(key, typed):
        return Advice(f"; {explanation}")

    tags = _describe_tags(key, schemas)
    attacks = _describe_tags("attack", schemas) if key == "kind" else {}
    meanings = tags | attacks
    options: list[Mapping[str, str]] = [
        keys for words, keys in FAULT_WORDS.items() if attacks and fold_name(typed) in words.split()
    ]
    options = options or [
        {key: word} if word in tags else {key: "poison", "attack": word}
        for word in find_fitting(typed, meanings)
    ]
    if len(options) != 1:
        return Advice(suggestion(typed, meanings, meanings))

    repair = Repair(values=options[0], old_key=written)
    if written == key and len(repair.values) == 1:
        return Advice(suggestion(typed, meanings, meanings), repair)
    lines = " and ".join(f"'{name}: {word}'" for name, word in repair.values.items())
    instead = "" if written == key else f" instead of '{written}'"
    return Advice(f"; write {lines}{instead}", repair)


def _describe_tags(key: str, schemas: list[JsonSchema]) -> dict[str, str]:
    """The meaning of each value of a key that selects one of the schemas."""
    fields = [schema["properties"][key] for schema in schemas if key in list_keys([schema])]
    return {word: find_meaning([field]) for field in fields for word in list_words([field])}


def show_example(loc: Path, grammar: JsonSchema, opening: str = "; for") -> str:
    """Show a whole quorum set or common fault, if one of pydantic's locations lies in one."""
    match loc:
        case ("faults", int(), "poison", str(attack), *_) if attack in ATTACK_EXAMPLES:
            return f"{opening} example: {_write_fault(ATTACK_EXAMPLES[attack], grammar)}"
        case ("faults", int(), str(kind), *_) if kind in FAULT_EXAMPLES:
            return f"{opening} example: {_write_fault(FAULT_EXAMPLES[kind], grammar)}"
        case ("protocol", "quorum_sets", _, *_):
            return f"{opening} example: {QUORUM_SET_EXAMPLE}"
        case _:
            return ""


def _write_fault(example: FaultExample, grammar: JsonSchema) -> str:
    return str(example._replace(hospital="") if grammar.get(FILLS_HOSPITALS) else example)


def _advise_line(line: str, verb: str = "write") -> str:
    """Advise a line together with its prerequisites, which spares the user further errors."""
    needs = _name_prerequisites(line)
    return f"together with {needs}, {verb} {line}" if needs else f"{verb} {line}"


def _name_prerequisites(line: str) -> str:
    return " and ".join(f"'{needed}'" for needed in find_prerequisites(line) or ())


def _is_study(grammar: JsonSchema) -> bool:
    return "study" in grammar["properties"]


def _as_typed(path: Path) -> Path:
    """Return a path as a study's author types it: without the prefix `scenario`."""
    return path[1:] if path[0] == "scenario" and path[1:] else path


def _advise_elsewhere(
    section: Path, typed: str, value: object, grammar: JsonSchema
) -> Iterator[Advice]:
    """Yield what to write for a key of another place or tool, the likeliest first."""
    paths = [path for path in list_paths(grammar) if path[0] != "appendix"]
    key = standard_key(typed.rpartition(".")[2])
    homes = _find_homes(key, paths)
    for text in _advise_by_value(_find_kind(value), homes, grammar):
        yield Advice(text, Repair())  # both the name and the value fit that key

    words = {form for word in key.split("_") for form in (word, word.removesuffix("s"))}
    for line, topic in TOPICS.items():
        if not words.isdisjoint(topic.split()):
            yield Advice(_advise_line(line, _EXAMPLE), Repair())

    if len(homes) > 1:
        meanings = {
            dotted(_as_typed(path)): find_meaning(list_schemas(path, grammar)) for path in homes
        }
        yield Advice(offer(meanings), Repair())
    elif homes:
        line = _write_line(homes[0], _write_value(value))
        is_plain = not isinstance(value, dict | list)
        if section and is_plain and not _may_write(homes[0], line, grammar):
            return  # a distant key that refuses the value only shares the name
        # The hint already names the prerequisites, so the repair must not cause errors on them.
        repair = Repair() if find_prerequisites(line) else Repair(homes[0], is_elsewhere=True)
        yield Advice(_advise_if_valid(homes[0], line, grammar), repair)


def _find_homes(key: str, paths: Sequence[Path]) -> list[Path]:
    """Return the least nested paths where a misplaced key may belong, by name, synonym or typo."""
    homes = [path for path in paths if find_synonyms(key, [str(path[-1])])]
    homes = homes or [
        path for path in paths if len(_as_typed(path)) == 1 and find_typos(key, [str(path[-1])])
    ]
    depth = min((len(_as_typed(path)) for path in homes), default=0)
    nearest = [path for path in homes if len(_as_typed(path)) == depth]
    return [path for path in nearest if path[-1] == key] or nearest


def _find_kind(value: object) -> object:
    """The word by which a mapping such as `{type: dirichlet}` names its kind, or else the value."""
    if not isinstance(value, dict):
        return value
    keys = "kind", *KEY_SYNONYMS["kind"].split()
    return next((value[key] for key in keys if key in value), value)


def _advise_if_valid(path: Path, line: str, grammar: JsonSchema) -> str:
    """Advise a line if a scenario accepts it, and otherwise name only its key."""
    if _may_write(path, line, grammar):
        return _advise_line(line)
    return f"the key is {dotted(_as_typed(path))}"


def _may_write(path: Path, line: str, grammar: JsonSchema) -> bool:
    is_of_study = _is_study(grammar) and path[0] != "scenario"
    return is_of_study or find_prerequisites(line) is not None


def _find_by_value(
    value: object, paths: Sequence[Path], grammar: JsonSchema
) -> list[tuple[Path, str]]:
    """The paths that have a value among their fixed words, each with the text to write there."""
    if not isinstance(value, str) or value in _VAGUE or _means_off(value):
        return []
    places: dict[str, list[tuple[Path, str]]] = {}
    for path in paths:
        schemas = index_fields(grammar).get(path) or list_schemas(path, grammar)
        for word in list_words(schemas):
            places.setdefault(word, []).append((path, word))
        for word in list_words(descend(schemas, 0, grammar)):
            places.setdefault(word, []).append((path, f"[{word}]"))
    return [places[word][0] for word in find_synonyms(value, places)]


def _advise_by_value(value: object, paths: Sequence[Path], grammar: JsonSchema) -> Iterator[str]:
    """Yield advice for each of the paths that has the value among its fixed words."""
    for path, text in _find_by_value(value, paths, grammar):
        line = _write_line(path, text)
        if companion := COMPANIONS.get(f"{path[-1]}: {text}"):
            line = _write_line(path[:-1], f"{{{path[-1]}: {text}, {companion}}}")
        yield _advise_if_valid(path, line, grammar)


def _write_line(path: Path, text: str) -> str:
    """Write a dotted key, which suits a file that has its section already, an axis and `--set`."""
    return f"{dotted(_as_typed(path))}: {text}"


def _write_value(value: object) -> str:
    if isinstance(value, dict):
        return "{…}"
    if isinstance(value, list):
        return "[…]"
    return str(value).lower() if isinstance(value, bool) else sanitise_input(str(value))
