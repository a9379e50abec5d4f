# Copy to .github/workflows/pyspec.yml. OWNER/pyspec is where your copy of pyspec is.
name: specifications
on: [push, pull_request]
permissions:
  contents: read
env:
  PROVED: "" # the files to prove for any size, once they have their lemmas: "store.pspec specs/lock.pspec"
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - uses: OWNER/pyspec/.github/actions/check@main
        with:
          specs: .
          options: -m 'ci*' --flaws --max-seconds 600
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: pyspec, path: pyspec.xml }
  larger:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - run: pip install git+https://github.com/OWNER/pyspec
      - name: hunt in larger models of the changed specifications
        # The first push of a branch has no base, so all files count as changed.
        run: |
          git cat-file -e "$BASE" 2>/dev/null || BASE=$(git hash-object -t tree /dev/null)
          mapfile -d '' changed < <(git diff -z --name-only --diff-filter=d "$BASE" HEAD -- '*.pspec')
          pyspec check --changed --larger --github "${changed[@]/#/./}"
  prove:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - run: pip install git+https://github.com/OWNER/pyspec
        if: env.PROVED != ''
      - run: pyspec prove $PROVED --github --max-seconds 600
        if: env.PROVED != ''
      - run: echo 'Nothing was proved, because PROVED lists no file.' >> "$GITHUB_STEP_SUMMARY"
        if: env.PROVED == ''
  diff:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 2 } # the merge commit of the pull request, and its first parent: the target branch
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - run: pip install git+https://github.com/OWNER/pyspec
      - name: what changed in behaviour
        # This job only informs the reviewer, and fails only on an internal error (4). A file that is new or invalid
        # gives 2, with a message in the log.
        run: |
          git ls-files -z '*.pspec' | while IFS= read -r -d '' spec; do
            pyspec diff "$spec" --base HEAD^ --max-seconds 60 --markdown >> "$GITHUB_STEP_SUMMARY" || [ $? -le 3 ]
          done
