name: CI

on:
  push:
    branches: [main]
  pull_request:
  # release.yml publishes only what has passed here, and takes its archives from this run.
  workflow_call:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # Together these jobs run every stage of .ci/run once. Tidy checks that.
  linux:
    name: ${{ matrix.stages }} ${{ matrix.lane }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { stages: build format sweep budget docs }
          - { stages: test }
          - { stages: remainder, lane: processes }
          - { stages: remainder, lane: clocks }
          - { stages: remainder, lane: compute }
          - { stages: packages }
          - { stages: released smoke }
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The last release is built from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        id: sdk
        with:
          global-json-file: global.json
      # A release never changes, so it is built only when the script or the SDK changes.
      - uses: actions/cache@v5
        if: matrix.stages == 'remainder' || contains(matrix.stages, 'released')
        with:
          path: ~/.cache/dengine
          key: released-${{ runner.os }}-${{ steps.sdk.outputs.dotnet-version }}-${{ hashFiles('.ci/build-released.sh') }}
      - run: .ci/run ${{ matrix.stages }}
        env:
          LANE: ${{ matrix.lane }}

  platforms:
    strategy:
      fail-fast: false
      matrix:
        # A native binary needs the C library that it was linked with, or a later one, so Linux builds in an Ubuntu 22.04 container.
        include:
          - { os: ubuntu-24.04, container: "buildpack-deps:jammy" }
          - { os: ubuntu-24.04-arm, container: "buildpack-deps:jammy" }
          - { os: windows-latest }
          - { os: macos-latest }
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 60
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Run the tests that need no Linux programs
        run: .ci/test.sh tests/{Core,Storage,Simulation}.Tests/*.csproj
      - name: Build the archive for this platform, and test storage and a cluster with it
        run: .ci/test-platforms.sh here
      - uses: actions/upload-artifact@v6
        with:
          name: dengine-${{ matrix.os }}
          path: artifacts/dist
