# The linters, and the quick tests on three systems. `.ci/run` has the slow tests too.
name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  # Without this index, torch brings 5 GB of CUDA libraries on Linux.
  PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu

jobs:
  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
          cache: pip
      - uses: actions/setup-node@v6
        with:
          node-version-file: .node-version
      - run: make check

  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.14"]
        include:
          - {os: ubuntu-latest, python: "3.15"}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - name: Keep symbolic links and line ends on Windows
        run: |
          git config --global core.symlinks true
          git config --global core.autocrlf false
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # stored results and releases name their commits
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
          cache: pip
      - run: python -m pip install --constraint constraints.txt --constraint .ci/pins.txt --editable ".[test-quick]"
      - run: python -X utf8 -m pytest -m "not slow"
