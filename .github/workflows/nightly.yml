name: Release check

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        run: |
          parts=$(.ci/release-check --list | jq --compact-output --null-input --raw-input '[inputs]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    # The parts install packages of Debian 12 as root, mount small disks, and create namespaces.
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          # The last release is built from the history.
          fetch-depth: 0
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      # Debian has neither Kubernetes nor actionlint.
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.part == 'kubernetes' || matrix.part == 'shipping'
        with:
          init-shell: none
      - run: make release-check PARTS=${{ matrix.part }}
