name: pyspec verify
description: Check, prove and test a folder with `pyspec verify`; annotate what is wrong, and review the change in the job summary.
inputs:
  folder:
    description: The folder to verify.
    default: .
  base:
    description: The revision to review the change against. If the checkout lacks it, the default branch is taken.
    default: ${{ github.event.pull_request.base.sha || github.event.before }}
  requirements:
    description: A requirements file for pip, with what your program and its adapters import.
    default: ""
runs:
  using: composite
  steps:
    - name: Python
      id: python
      uses: actions/setup-python@v6
      with: {python-version: "3.15", update-environment: false} # later steps keep the job's own Python
    - name: install pyspec
      shell: bash
      # The runner has fetched this repository at the version that the workflow names, so pip needs no credentials.
      run: |
        "$PYTHON" -m venv "$RUNNER_TEMP/pyspec"
        "$RUNNER_TEMP/pyspec/bin/pip" install --quiet "$ACTION/../../..[diagrams,tla]" ${REQUIREMENTS:+"--requirement=$REQUIREMENTS"}
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        ACTION: ${{ github.action_path }}
        REQUIREMENTS: ${{ inputs.requirements }}
    - name: verdicts of earlier runs
      id: verdicts
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/pyspec-cache
        key: pyspec-verify-${{ runner.os }}-${{ github.sha }}-${{ github.job }}
        restore-keys: pyspec-verify-${{ runner.os }}-
    - name: verify
      shell: bash
      # The first push of a branch has no earlier commit, and a forced push may have removed it.
      run: |
        base=$(git rev-parse -q --verify "$BASE^{commit}" || git rev-parse -q --verify "origin/$DEFAULT_BRANCH^{commit}") ||
          echo "::notice::The change is not reviewed, since the checkout lacks its base. Give actions/checkout fetch-depth: 0."
        "$RUNNER_TEMP/pyspec/bin/pyspec" verify ${base:+"--base=$base"} --github --junit pyspec.xml --sarif pyspec.sarif -- "$FOLDER"
      env:
        FOLDER: ${{ inputs.folder }}
        BASE: ${{ inputs.base }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        PYSPEC_CACHE: ${{ runner.temp }}/pyspec-cache
    - name: keep the verdicts, also of a failed run
      if: always() && steps.verdicts.outcome == 'success' && steps.verdicts.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/pyspec-cache
        key: ${{ steps.verdicts.outputs.cache-primary-key }}
