# Runs the gate. This file passes actionlint, but has not run on GitHub.
# .ci/setup installs bubblewrap for the tests of `vsync grade`. They fail on a runner that forbids user namespaces.
name: gate

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some tests run earlier releases
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/properties/conform/designs/go.mod
          cache-dependency-path: tests/**/go.sum
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: bash .ci/run
