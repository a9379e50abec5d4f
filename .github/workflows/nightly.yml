# `make nightly` in shards, with every optional program installed. A skipped test fails.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      # `pyspec observe` drives the servers of Debian 12.
      image: python:3.15-bookworm
      # Tests kill process trees, and an init process has to reap them.
      options: --init --shm-size 2g
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0} # the compatibility tests read earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v6
        with: {node-version: "26"}
      - uses: actions/setup-go@v6
        with: {go-version: stable, cache: false}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: dtolnay/rust-toolchain@stable
        with: {components: "clippy, rustfmt"}
      - name: browser, Graphviz, LaTeX and servers
        env: {DEBIAN_FRONTEND: noninteractive}
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends chromium graphviz procps spin texlive-latex-base texlive-pictures \
            redis-server redis-tools etcd-server etcd-client postgresql postgresql-client mariadb-server mariadb-client galera-4 rsync \
            zookeeper maven libslf4j-java liblog4j1.2-java
      - name: code-server, MongoDB, MySQL and Redis 8.8, which Debian does not have
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-root-path: /opt/mamba
          environment-name: tools
          create-args: -c conda-forge code-server mongodb mongo-tools mysql-server mysql-client redis-server=8.8
          init-shell: none
      - name: ZooKeeper 3.9 and Curator, for the tests of the Zab cluster
        run: |
          for name in zookeeper-3.9.4 curator-5.7.1; do
            mvn -q -B -f tests/impl/zookeeper/pom.xml dependency:copy-dependencies -DoutputDirectory=/opt/servers/$name/lib
          done
          echo PYSPEC_SERVERS=/opt/servers >> "$GITHUB_ENV"
      # The tests need TLC 1.8, whose own download is replaced at every commit. The TLA+ project's extension for
      # VS Code has fixed versions, and each holds that day's jars of TLC and of the community modules.
      - name: TLC and the community modules
        env: {VERSION: "2026.10.301552"}
        run: |
          curl -fsSL --retry 3 -o /tmp/tla.vsix "https://open-vsx.org/api/tlaplus/vscode-ide/$VERSION/file/tlaplus.vscode-ide-$VERSION.vsix"
          unzip -j /tmp/tla.vsix extension/tools/tla2tools.jar extension/tools/CommunityModules-deps.jar -d /opt/tla
          echo TLA2TOOLS=/opt/tla/tla2tools.jar:/opt/tla/CommunityModules-deps.jar >> "$GITHUB_ENV"
      - name: optional Python packages and the editor extension
        run: |
          make setup
          .venv/bin/python -m pip install --quiet -c requirements.lock cvc5 ziglang ipython pymysql immutables
          .venv/bin/python -m uv pip install --quiet --no-deps -r docs/examples/libraries/requirements.txt
          npm --prefix docs/editors/vscode run vsix
          npm --prefix /opt/node install redlock@5.0.0-beta.2 ioredis
          npm install --no-save pyodide@314.0.8 ace-builds@1.45.2
          echo NODE_PATH=/opt/node/node_modules >> "$GITHUB_ENV"
      - name: make nightly
        env:
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
        run: PATH="$PATH:/opt/mamba/envs/tools/bin" make nightly WORKERS=4 PYTEST_FLAGS=--no-skips
  emulated:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container: {image: "python:3.15-bookworm", options: --init}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {system: windows, packages: wine wine64 binutils}
          - {system: arm, packages: qemu-user gcc-aarch64-linux-gnu libc6-dev-arm64-cross}
    steps:
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v3
        with: {init-shell: none}
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ${{ matrix.packages }}
      - run: sh .ci/emulated ${{ matrix.system }}
