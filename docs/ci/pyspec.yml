# For .github/workflows. OWNER/pyspec is your copy of pyspec, and VERSION one of its tags or commits.
name: pyspec
on: [push, pull_request]
permissions: { contents: read }
jobs:
  verify:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 } # for the review of the change
      - uses: OWNER/pyspec/.github/actions/verify@VERSION
