# Copy to .github/workflows/pyspec.yml. OWNER/pyspec is where your copy of pyspec is.
name: specifications
on: [push, pull_request]
permissions:
  contents: read
  actions: read # for the upload of SARIF in a private repository
  security-events: write # for the upload of SARIF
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
          specs: specs
          options: --flaws --snapshot specs/counts.txt --max-seconds 600
      - uses: github/codeql-action/upload-sarif@v4
        if: always() && hashFiles('pyspec.sarif') != ''
        with: { sarif_file: pyspec.sarif }
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: pyspec, path: pyspec.xml }
  prove:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - run: pip install git+https://github.com/OWNER/pyspec
      # If only some specifications have their lemmas, name these files in place of the folder.
      - run: pyspec prove specs --github --max-seconds 600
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
          for spec in specs/*.pspec; do
            pyspec diff "$spec" --base HEAD^ --max-seconds 60 --markdown >> "$GITHUB_STEP_SUMMARY" || [ $? -le 3 ]
          done
