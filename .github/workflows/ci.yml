name: ci
on: [push, pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        target: [verify, check, prove, test, test-installed, test-long] # those of .ci/run
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0} # the compatibility tests read earlier releases
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - run: sudo sh .ci/tools
      - run: make ${{ matrix.target }}
  wheel:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - run: sh .ci/installed --fresh python tests/installed/test_isolation.py tests/installed/test_main_commands.py
      - name: the extras need no compiler either
        run: pip install --dry-run --only-binary=':all:' '.[compiler,cvc5,diagrams,docs,editor,mcp,mkdocs,mpi,pdf,services,sphinx,tla]'
  docs:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - uses: actions/cache@v5
        with: {path: "~/.cache/pyspec", key: "docs-${{ github.sha }}", restore-keys: docs-}
      - run: sudo apt-get install -y -q graphviz && make docs
  systems:
    runs-on: ${{ matrix.system }}
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - run: pip install ".[diagrams,editor,tla]"
      - run: pytest -c tests/portable/pytest.ini tests/portable
