"""Loads a user's classes and functions from a Python file next to a scenario.

A scenario may name such a file as its protocol, adversary, rule, attack or check. Each kind has a
conventional name, so one file may contain several. A file runs only with the user's permission
(`permission`), and in the version that was read first. It can import installed packages, and
the files of its folder (`plugin_siblings`). Errors are reported with their line.
"""

import ast
import builtins
import inspect
import re
import sys
import threading
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from difflib import get_close_matches
from functools import lru_cache, partial
from importlib import import_module
from pathlib import Path
from traceback import walk_tb
from types import CodeType, FrameType, ModuleType
from typing import Any, Final, Never

from tclearn import system
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.errors import raise_if_out_of_memory
from tclearn.fl.errors import FLOAT32_ADVICE
from tclearn.fl.models.generators import seeded
from tclearn.fl.training.process_settings import pin_torch

from ..errors import ScenarioError, sanitise_input
from ..inputs.input_files import read_bytes
from ..inputs.pinning import file_input
from .permission import code_executed, code_is_allowed, code_read
from .plugin_homes import find_home
from .plugin_imports import NondeterminismError, repeatable_builtins
from .plugin_refs import PluginReference, is_plugin, parse_reference
from .plugin_siblings import SiblingImporter, Siblings, seek_siblings
from .signatures import read_signature

SOURCE_SIZE_MAX: Final = 2**20
"""The largest Python file of a user, in bytes."""

FILES_MAX: Final = 64
"""The most compiled files that a process caches."""

STEP_SECONDS_MAX: Final = 10
"""The CPU time limit of one step of a protocol or adversary; thousands of times the usual."""

LEARNING_SECONDS_MAX: Final = 1800
"""The CPU time limit of one call of a rule, an attack or a check, and of executing a file."""

LOOP_SECONDS_MAX: Final = 24 * 3600
"""The CPU time limit of one call of a training loop; an honest one may take hours."""


_RUNNING: Final[set[tuple[int, str]]] = set()
"""The files that a thread is executing; a script that starts a run with its own functions would
otherwise recurse forever.
"""

_OTHER_FLOAT: Final = re.compile(r"BFloat16|Half(Tensor)?\b|\bb?float16")
"""Matches torch's names for half-precision types, which frozen layers may have although the inputs
are float32."""
_OTHER_DEVICE: Final = re.compile(
    r"the same device|\(torch\.(cuda\.)?\w+\) and weight type \(torch\.(?(1)|cuda\.)\w+\)"
)
"""Matches torch's errors for an operation on tensors of both the CPU and a GPU."""
_OUTSIDE_EMBEDDING: Final = "index out of range in self"
"""torch's error message for an id that is outside an embedding."""

_DEFINITIONS: Final = (ast.ClassDef, ast.FunctionDef)


class PluginError(ScenarioError):
    """User code is missing, is not allowed to run, or has failed."""

    case: str = ""
    """The smallest case in which an exploration found the error."""

    place: str = ""
    """The file and the line; empty if the error is in no line of the code."""


def _error_at(place: str, message: str) -> PluginError:
    error = PluginError(f"{place}: {message}")
    error.place = place
    return error


class _TimeLimitExceeded(BaseException):
    """A call exceeded its time limit; an `except Exception` in user code does not catch this."""


@dataclass(frozen=True, slots=True)
class Plugin:
    """A class or a function of a user's file."""

    file: str
    name: str
    """The name of the class or function in the file."""
    made: Any
    """The class or function."""
    line: int
    """The line of its definition."""
    siblings: tuple[str, ...] = ()
    """The modules that the file imports from its folder, as relative paths."""
    repeatable: bool = True
    """Whether its file was executed with randomness and clocks blocked."""

    def __reduce__(self) -> tuple[Callable[[str], "Plugin"], tuple[str]]:
        """Pickle the plugin as a reference, so that a worker process executes the file itself.

        The worker needs the permission and the sources.
        """
        return partial(load_plugin, repeatable=self.repeatable), (f"{self.file}:{self.name}",)

    @property
    def place(self) -> str:
        """The file name and line number of the definition."""
        return f"{Path(self.file).name}:{self.line}"

    def read_signature(self) -> inspect.Signature:
        """Return the signature; it is empty for a compiled function, which does not state one.

        Raises:
            PluginError: The object cannot be called.
        """
        if not callable(self.made):
            self.fail(f"{self.name} is not a function")
        try:
            return read_signature(self.made)
        except ValueError:
            return inspect.Signature()

    def place_of(self, error: BaseException) -> str:
        """The line of the user's files that raised an error, or else the line of the definition."""
        file = Path(self.file)
        names = {self.file: file.name} | {
            str(file.parent / sibling): sibling for sibling in self.siblings
        }
        lines = [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)]
        if isinstance(error, SyntaxError) and error.filename and error.lineno:
            lines.append((error.filename, error.lineno))
        places = [f"{names[path]}:{line}" for path, line in lines if path in names]
        return places[-1] if places else self.place

    def __call__(self, *arguments: Any) -> Any:
        """Call the class or function, with a time limit.

        Raises:
            PluginError: The user's code raised an exception, or did not finish.
        """
        return self.calling(lambda: self.made(*arguments), f"in {self.name}", LEARNING_SECONDS_MAX)

    def calling(self, call: Callable[[], Any], where: str, seconds: float) -> Any:
        """Run user code with a time limit.

        Args:
            where: The context of the call, for messages.
            seconds: The limit of CPU time. It includes the user code that this code calls.

        Raises:
            PluginError: The user's code raised an exception, or did not finish; the message names
                the line.
        """
        sets_timer = _is_timer_free()
        try:
            return _call_with_time_limit(call, seconds) if sets_timer else call()
        except _TimeLimitExceeded as error:
            if not sets_timer:
                raise  # the limit is that of an outer call
            message = f"did not finish within {seconds:g} s of CPU time"
            raise _error_at(self.place_of(error), f"{message}, {where}") from None
        except KeyboardInterrupt as error:
            error.add_note(f"{self.place_of(error)}: did not finish, {where}")
            raise
        except (Exception, SystemExit) as error:
            raise_if_out_of_memory(error)
            message = f"{_describe_error(error)}, {where}"
            if isinstance(error, FileNotFoundError) and str(Path(self.file).parent) in str(error):
                message += (
                    "; copy it there: a run keeps only code, and the checkpoints that it names"
                )
            if isinstance(error, IndexError) and str(error) == _OUTSIDE_EMBEDDING:
                message += "; ids must fit their embedding, and need data.prepare.scale: false"
            if isinstance(error, RuntimeError) and _OTHER_FLOAT.search(str(error)):
                message += f"; {FLOAT32_ADVICE}"
            if isinstance(error, RuntimeError) and _OTHER_DEVICE.search(str(error)):
                message += "; name a GPU only in training.device, and use the device of the input"
            raise _error_at(self.place_of(error), message) from error
        finally:
            pin_torch()  # the code may have chosen its own threads or algorithms

    def fail(self, message: str, line: int | None = None) -> Never:
        """Raise an error at a line of the file, by default that of the definition.

        Raises:
            PluginError: Always.
        """
        place = self.place if line is None else f"{Path(self.file).name}:{line}"
        raise _error_at(place, message)

    def refuse(self, expected: str, actual: str) -> Never:
        """Raise an error for an unexpected return value.

        Raises:
            PluginError: Always.
        """
        self.fail(f"expected {expected} from {self.name}, found {actual}")


def load_plugin(text: str, *agreed: str, repeatable: bool = True, fresh: bool = False) -> Plugin:
    """Load a class or function from a user's file; a command executes each file once.

    Args:
        text: The path, optionally with ``:Name``.
        agreed: The conventional names to try if `text` has none; the first that exists is used.
        repeatable: Whether to block randomness and clocks; a model may draw its initial weights.
        fresh: Whether to execute the file again, so that its variables are shared with nobody.

    Raises:
        PluginError: The file is not allowed, fails to run, or does not define the name.
    """
    plugin_ref = parse_reference(text)
    if plugin_ref is None:
        raise PluginError(f"expected the path of a Python file, found '{sanitise_input(text)}'")
    source = read_content(Path(plugin_ref.file))
    if not code_is_allowed():
        raise PluginError(describe_refusal(plugin_ref.file, source))
    siblings = read_siblings(Path(plugin_ref.file))
    version = plugin_ref.file, source, tuple(siblings.items()), repeatable
    executed = {} if fresh else code_executed()
    if version not in executed:
        executed[version] = _run(*version)
    module = executed[version]
    _, lines = _compile(plugin_ref.file, source)
    # pickle finds classes by this name, which a copy of the file may have taken since.
    sys.modules[module.__name__] = module
    names = vars(module)
    for name in (plugin_ref.name,) if plugin_ref.name else agreed:
        if name in names:
            line = lines.get(name, 1)
            return Plugin(plugin_ref.file, name, names[name], line, tuple(siblings), repeatable)
    raise PluginError(_describe_missing(plugin_ref, agreed, lines))


def execute_unless_loaded(file: Path) -> None:
    """Execute a user's file for its effect on `sys.path`; `load_plugin` reports any failure."""
    place = str(find_home(file) / file.name)
    if not code_is_allowed() or any(m.__file__ == place for m in code_executed().values()):
        return
    from tclearn.fl.training.numerics import pin  # loads torch

    pin()  # the file may compute, after which the kernels could no longer be chosen
    siblings = tuple(read_siblings(file).items())
    with suppress(PluginError), seeded(0):
        _run(str(file), read_content(file), siblings, repeatable=False)


def seeded_for_code(seed: int) -> AbstractContextManager[None]:
    """Seed the global generators if a user's code may run; tclearn itself never draws from them."""
    return seeded(seed) if code_is_allowed() else nullcontext()


def read_string_literals(name: str) -> frozenset[str]:
    """Return the string literals of a custom code file, without executing it.

    Those of a custom protocol include the names of its phases.

    Raises:
        PluginError: The file is not valid Python.
    """
    plugin_ref = parse_reference(name)
    if plugin_ref is None:
        return frozenset()
    read = Plugin(plugin_ref.file, "", None, 1)
    source = read_content(Path(plugin_ref.file))
    tree = read.calling(
        lambda: ast.parse(source, plugin_ref.file), "when it was read", STEP_SECONDS_MAX
    )
    constants = (node.value for node in ast.walk(tree) if isinstance(node, ast.Constant))
    return frozenset(constant for constant in constants if isinstance(constant, str))


def describe_refusal(file: str, source: bytes) -> str:
    """The message for a file that is not allowed to run, with the remedy."""
    siblings = ", ".join(read_siblings(Path(file)))
    also = f" and what it imports ({siblings})" if siblings else ""
    return (
        f"{Path(file).name} (SHA-256 {sha256(source).hex()}) is code, which would run with your "
        f"permissions; read it{also}, and allow it with --allow-code"
    )


def read_content(file: Path, size_max: int = SOURCE_SIZE_MAX) -> bytes:
    """The content of a scenario's file; for user code, the version that was read first.

    Raises:
        ScenarioError: The file cannot be read.
    """
    if not is_plugin(file.name):
        with file_input(file).unchanged():
            return read_bytes(file, str(file), size_max)
    read, key = code_read(), str(file)
    if key not in read:
        read[key] = read_bytes(file, key, SOURCE_SIZE_MAX)
    return read[key]


def read_siblings(file: Path) -> Siblings:
    """Return the sources that a custom code file imports from its folder, by relative path.

    The result is empty if the file is not a Python file.

    Raises:
        ScenarioError: An imported file cannot be read, or there are too many.
    """
    return {path: source for path, source in read_sought(file).items() if source is not None}


def read_sought(file: Path) -> Mapping[str, bytes | None]:
    """Like `read_siblings`, but also map to None the paths that imports try and do not find."""
    return seek_siblings(file, read_content) if is_plugin(file.name) else {}


def content_digest(file: Path, size_max: int) -> Digest:
    """The SHA-256 of a scenario's file; if it has siblings, a digest of all their SHA-256.

    Raises:
        ScenarioError: A file cannot be read.
    """
    file_digest = sha256(read_content(file, size_max))
    siblings = {path: sha256(content) for path, content in read_siblings(file).items()}
    return digest("tclearn/own-files/v1", [file_digest, siblings]) if siblings else file_digest


def read_sources(names: Iterable[str]) -> Mapping[str, bytes]:
    """The content of users' files and their siblings by path, for worker processes."""
    sources = {}
    for plugin_ref in filter(None, map(parse_reference, names)):
        file = Path(plugin_ref.file)
        sources[plugin_ref.file] = read_content(file)
        sources |= {str(file.parent / path): source for path, source in read_siblings(file).items()}
    return sources


def module_name(file: str, source: bytes) -> str:
    """The name under which a user's file is executed."""
    stem = Path(file).stem.replace(".", "_")
    return f"tclearn_own_{stem}_{sha256(source).hex()[:8]}"


@lru_cache(FILES_MAX)
def _compile(file: str, source: bytes) -> tuple[CodeType, Mapping[str, int]]:
    """Return the code of a file, and the line of each class and function."""
    tree = ast.parse(source, file)
    lines = {node.name: node.lineno for node in tree.body if isinstance(node, _DEFINITIONS)}
    return compile(tree, file, "exec"), lines


def _run(
    file: str, source: bytes, siblings: tuple[tuple[str, bytes], ...], repeatable: bool
) -> ModuleType:
    """Execute a file, and return its module."""
    module = ModuleType(module_name(file, source))
    home = find_home(Path(file))
    module.__file__ = str(home / Path(file).name)
    built_in = repeatable_builtins() if repeatable else vars(builtins)
    if siblings:
        built_in = SiblingImporter(
            module, Path(file), home, source, dict(siblings), built_in
        ).built_in
    module.__dict__["__builtins__"] = built_in
    sys.modules[module.__name__] = module  # dataclasses and pickle look there

    def run() -> None:
        code, _ = _compile(file, source)
        if any(name.partition(".")[0] == "torch" for name in code.co_names):
            import_module("torch")  # only then can it be seeded
        # The constructors of stored runs may rely on a seed that their file sets at its top.
        with seeded(0, restores=repeatable):
            exec(code, module.__dict__)  # noqa: S102 (a person allowed it)

    plugin = Plugin(file, Path(file).name, None, 1, tuple(path for path, _ in siblings))
    running = threading.get_ident(), file
    if running in _RUNNING:
        plugin.fail("starts a run when it is imported; put that under if __name__ == '__main__':")
    _RUNNING.add(running)
    try:
        plugin.calling(run, "when the file was run", LEARNING_SECONDS_MAX)
    finally:
        _RUNNING.remove(running)
    return module


def _describe_missing(
    plugin_ref: PluginReference, agreed: tuple[str, ...], lines: Mapping[str, int]
) -> str:
    """The message for a missing name, with the line of a similar one or the names defined."""
    sought = (plugin_ref.name,) if plugin_ref.name else agreed
    near = [match for name in sought for match in get_close_matches(name, lines, n=1, cutoff=0.5)]
    advice = f"did you mean '{near[0]}'?" if near else f"it has {', '.join(lines) or 'nothing'}"
    what = " or ".join(f"'{sanitise_input(name)}'" for name in sought)
    place = f"{Path(plugin_ref.file).name}:{lines[near[0]] if near else 1}"
    return f"{place}: expected a class or function {what}, found none; {advice}"


def _describe_error(error: BaseException) -> str:
    """The message of an exception, on one line."""
    message = error.msg if isinstance(error, SyntaxError) else str(error)
    message = (
        sanitise_input(message.partition("\n")[0])
        if len(message) > 300
        else message.partition("\n")[0]
    )
    if isinstance(error, NondeterminismError):
        return message
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def _is_timer_free() -> bool:
    """Whether the CPU timer is available: it is unused, and this is the main thread.

    A process has one timer, which can interrupt only its main thread.
    """
    return threading.current_thread() is threading.main_thread() and not _cpu_timer().is_set


def _call_with_time_limit(call: Callable[[], Any], seconds: float) -> Any:
    timer = _cpu_timer()
    try:
        timer.set(seconds)
        return call()
    finally:
        timer.set(0)


@lru_cache(1)
def _cpu_timer() -> system.CpuTimer:
    return system.CpuTimer(_raise_time_limit)


def _raise_time_limit(_: int, __: FrameType | None) -> Never:
    raise _TimeLimitExceeded
