name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The releases are built from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      # A release never changes, so it is built only when the list of releases or the SDK does.
      - uses: actions/cache@v4
        with:
          path: artifacts/released
          key: released-${{ runner.os }}-${{ hashFiles('.ci/build-released.sh', 'global.json') }}
      - run: .ci/run

  platforms:
    strategy:
      fail-fast: false
      matrix:
        # A native file needs the C library that it was linked with, or a later one.
        os: [ubuntu-22.04, ubuntu-22.04-arm, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: The tests that need no program of Linux
        run: .ci/test.sh tests/{Core,Storage,Simulation}.Tests/*.csproj
      - run: .ci/dist.sh
      - name: Storage and a cluster on this platform
        run: .ci/test-platforms.sh here
      - uses: actions/upload-artifact@v4
        with:
          name: dengine-${{ matrix.os }}
          path: artifacts/dist
