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
