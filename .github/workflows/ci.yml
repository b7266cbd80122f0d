name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'ci' || 'full' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      # The oldest supported Node. npm installs the pinned one that runs the project.
      - uses: actions/setup-node@v5
        with:
          node-version: 20
          cache: npm
      # test/install uses these two. The runner already has Python, Java and Maven.
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
        timeout-minutes: 45
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        # As root, because the tests of packages and of several machines create namespaces.
        run: sudo --preserve-env env "PATH=$PATH" GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory "GIT_CONFIG_VALUE_0=$PWD" npm run test:full
      - if: failure() && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
        run: tail -n +1 .vitest/full/*.log
