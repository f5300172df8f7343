"""Every public function of `tclearn` has an example in its docstring, and the example works."""

import doctest
import inspect
from contextlib import chdir
from io import StringIO

import pytest

import tclearn

FUNCTIONS = [name for name in tclearn.__all__ if inspect.isfunction(getattr(tclearn, name))]
WRITERS = {"runs/first": "run", "studies/latency": "study"}
"""The folders that examples read, each with the function whose example writes it."""


def read_example(name):
    docstring = inspect.getdoc(getattr(tclearn, name))
    return doctest.DocTestParser().get_doctest(docstring, {"tclearn": tclearn}, name, None, 0)


def read_source(name):
    return "".join(each.source for each in read_example(name).examples)


@pytest.fixture(scope="module")
def run_example(tmp_path_factory):
    """Runs an example once, after those whose folders it reads, and returns its failures."""
    folder = tmp_path_factory.mktemp("examples")
    failures = {}

    def run(name):
        if name not in failures:
            for path, writer in WRITERS.items():
                if writer != name and path in read_source(name):
                    run(writer)
            failures[name] = StringIO()
            with chdir(folder):
                runner = doctest.DocTestRunner(verbose=False)
                runner.run(read_example(name), out=failures[name].write)
        return failures[name].getvalue()

    return run


@pytest.mark.parametrize("name", FUNCTIONS)
def test_a_public_function_has_an_example_that_calls_it(name):
    assert f"tclearn.{name}(" in read_source(name)


@pytest.mark.parametrize("name", FUNCTIONS)
def test_an_example_shows_a_result(name):
    assert any(each.want for each in read_example(name).examples)


@pytest.mark.slow
@pytest.mark.parametrize("name", FUNCTIONS)
def test_an_example_prints_what_it_shows(name, run_example):
    failures = run_example(name)
    assert not failures, failures
