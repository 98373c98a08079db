#!/usr/bin/env bash
# Runs the simulator's first seeds under coverlet, and lists the branches of core and storage that no run took in artifacts/sweep-coverage/untaken.txt.
#     .ci/sweep-coverage.sh 500     seeds 1 to 500, on all cores; DOTNET_PROCESSOR_COUNT=1 uses only one
set -euo pipefail
cd "$(dirname "$0")/.."
seeds=${1:?Specify the number of seeds.}
out=artifacts/sweep-coverage
rm -rf "$out"

# Coverlet rewrites the assemblies, so it gets its own copy.
dotnet publish tests/Simulation.Tests -c Release --nologo -v quiet -p:RunAnalyzers=false -o "$out/program"
echo "Running seeds 1 to $seeds"
code=0
coverlet=DataCollectionRunSettings.DataCollectors.DataCollector.Configuration

# Coverlet saves its counts when the test process exits, and by default that process is killed after 100 ms.
export VSTEST_TESTHOST_SHUTDOWN_TIMEOUT=60000
DENGINE_SEEDS=$seeds dotnet test "$out/program/DEngine.Simulation.Tests.dll" --nologo --filter RunCoverageTests \
  --settings tests/coverage.runsettings --results-directory "$out/results" \
  -- "$coverlet.Format=lcov" "$coverlet.Include=[DEngine.Protocol]*,[DEngine.Core]*,[DEngine.Storage]*" || code=$?
mv "$out"/results/*/coverage.info "$out"
rm -rf "$out/program" "$out/results"

# In the lcov format, SF:PATH begins a file, and BRDA:LINE,BLOCK,BRANCH,HITS is a branch.
awk -F '[:,]' -v root="$PWD/" '
  /^SF:/ { path = substr($0, 4); count = missed = 0; split("", all); split("", untaken) }
  /^BRDA:/ { count++; all[$2]++; if ($5 + 0 == 0) { missed++; untaken[$2]++ } }
  /^end_of_record/ {
    branches += count
    total += missed
    if (missed == 0) next
    printf "%s: %d of %d\n", index(path, root) == 1 ? substr(path, length(root) + 1) : path, missed, count
    for (line = 1; (getline text <path) > 0; line++) {
      sub(/^ +/, "", text)
      if (line in untaken) printf "%6d  %d/%d  %s\n", line, untaken[line], all[line], text
    }
    close(path)
  }
  END { printf "%d of %d branches were not taken\n", total, branches }' "$out/coverage.info" >"$out/untaken.txt"
echo "$(tail -n 1 "$out/untaken.txt"). They are listed by file in $out/untaken.txt"
[ "$code" = 0 ] || echo "The test failed. It stops at the first seed that fails, so the list may be too long." >&2
exit "$code"
