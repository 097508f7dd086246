name: Release tests

on:
  schedule:
    - cron: "41 3 * * 0"
  # CI sweeps only the common resource types, so it does not cover a change to the declarations.
  pull_request:
    paths:
      - functions/driftwarden/resources/**
      - functions/requirements.txt
      - tests/integration/resources/unreported_fields.toml
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test-release:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make test-release ARGS=--durations=25
