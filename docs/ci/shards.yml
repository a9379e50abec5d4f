# Copy to .github/workflows/pyspec.yml. OWNER/pyspec is where your copy of pyspec is.
name: specifications
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix: { shard: [1, 2, 3, 4] }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - run: pip install git+https://github.com/OWNER/pyspec
      - run: pyspec check specs -m 'ci*' --flaws --shard ${{ matrix.shard }}/4 --json > shard-${{ matrix.shard }}.json
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: "shard-${{ matrix.shard }}", path: "shard-*.json" }
  verdict:
    needs: check
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - run: pip install git+https://github.com/OWNER/pyspec
      - uses: actions/download-artifact@v8
        with: { pattern: "shard-*", merge-multiple: true }
      - run: pyspec merge shard-*.json --github
