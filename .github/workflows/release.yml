name: release
on:
  push:
    tags: ["v*"]
jobs:
  wheel:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - run: sh .ci/release "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with: {name: wheel, path: dist/*.whl, if-no-files-found: error}
