# Runs the gate's parts in parallel, and the unit tests on the other supported versions of Node.js.
# The release workflow calls this workflow.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        node: [24]
        part: [gate-unit, gate-simulation, gate-processes]
        include:
          - { node: 20, part: gate-unit }
          - { node: 22, part: gate-unit }
          - { node: 26, part: gate-unit }
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          # The commit subject check needs the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: ${{ matrix.node }}
      - run: bash .ci/run "$CI_PART"
        env:
          CI_PART: ${{ matrix.part }}
