name: Sweep

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
    inputs:
      seeds:
        description: The seeds to run, such as 1-2000. The default is 20,000 seeds that no earlier sweep has run.

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: make simulator
      # Each run of the workflow has its own range, above the seeds of the release check. A rerun repeats its range.
      - name: Sweep
        timeout-minutes: 300
        env:
          CHOSEN: ${{ inputs.seeds }}
        run: |
          first=$((10000000000 + GITHUB_RUN_NUMBER * 100000))
          seeds=${CHOSEN:-$first-$((first + 19999))}
          echo "Seeds $seeds at commit $GITHUB_SHA" | tee -a "$GITHUB_STEP_SUMMARY"
          mkdir -p artifacts/sweeps
          # The scenario of a shrunk failure is written to the temporary directory.
          TMPDIR=$PWD/artifacts/sweeps make sweep SEEDS="$seeds" | tee artifacts/sweeps/output.txt
      - name: List the failures
        if: failure()
        run: |
          { echo '```'; sed -n '/^failures by cause:/,$p' artifacts/sweeps/output.txt; echo '```'; } >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: sweep-${{ github.run_attempt }}
          path: artifacts/sweeps
