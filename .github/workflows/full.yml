# Runs every group of the full run in its own job. The nightly and release workflows call this workflow.
name: Full run
on:
  workflow_call:
    inputs:
      seed: { type: string }
      nightly: { type: boolean }
  workflow_dispatch:
    inputs:
      groups: { type: string, description: "Groups, separated by spaces (default: all)" }
      seed: { type: string, description: "START (default: the committed seed)" }
      nightly: { type: boolean, description: "Use the newest packages, and by default a fresh seed" }
env:
  START: ${{ inputs.seed }}
  NIGHTLY: ${{ inputs.nightly && '1' || '' }}
permissions:
  contents: read
jobs:
  groups:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - id: list
        run: |
          source .ci/steps.sh
          names=${CI_GROUPS:-$full_groups${NIGHTLY:+ $nightly_groups}}
          echo "names=$(jq -cR 'split(" ")' <<<"$names")" >>"$GITHUB_OUTPUT"
        env:
          CI_GROUPS: ${{ inputs.groups }}
  run:
    name: ${{ matrix.group }}
    needs: groups
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.groups.outputs.names) }}
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      # .ci/run installs Debian packages. Some tests create namespaces, and some need an init process to reap orphans.
      image: node:24-bookworm
      options: --privileged --init --shm-size 1g
    env:
      CI_GROUP: ${{ matrix.group }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          # The Git install test needs the history.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to the runner's user, but the container runs as root.
      - run: git config --system --add safe.directory '*'
      # Some steps install programs from conda-forge, such as actionlint and kube-apiserver.
      - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
        with:
          init-shell: none
      - run: bash .ci/run "$CI_GROUP"
      - name: Keep the plans of failed simulations
        if: failure()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: plans-${{ strategy.job-index }}
          path: world-*.json
          if-no-files-found: ignore
