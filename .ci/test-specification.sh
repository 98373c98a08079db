#!/usr/bin/env bash
# Runs EF Core's specification tests on plain SQLite and then on DEngine, and compares the results. Many of these tests need features that SQLite lacks, so
# plain SQLite decides which must pass. Exit code 0: the tests that pass only there are exactly those in differences.txt, and at least 6,000 pass on both.
# The output of both runs stays in artifacts/specification.
set -euo pipefail
cd "$(dirname "$0")/.."
exec </dev/null
export LC_ALL=C DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
# Most code runs only a few times here. test.sh explains these settings.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=1000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
project=tests/EntityFrameworkCore.Specification out=artifacts/specification least=6000 code=0

# Prints a heading and its lines, and fails the check, unless there are no lines: report HEADING LINES
report() { [ -z "$2" ] || { printf '%s\n%s\n' "$1" "$2"; code=1; }; }

rm -rf "$out"
mkdir -p "$out"
dotnet build "$project" -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}"
for database in sqlite dengine; do
  log=$out/$database.log
  DENGINE_DATABASE=$database dotnet test "$project" -c Release --no-build --logger "console;verbosity=normal" --results-directory "$out" \
    --blame-hang-timeout "${HANG_MINUTES:-10}m" --blame-hang-dump-type none >"$log" 2>&1 || true
  grep -aqE '^Test Run (Failed|Successful)\.' "$log" || { tail -n 30 "$log"; echo "The run on $database did not complete. See $log."; exit 1; }
  report "A fixture failed to clean up on $database:" "$(grep -a 'Cleanup Failure' "$log")"
  sed -nE 's/^  Passed DEngine\.EntityFrameworkCore\.Specification\.(.*) \[[^[]*\]$/\1/p' "$log" | sort >"$out/$database.passed"
  echo "$database: $(wc -l <"$out/$database.passed") of $(sed -n 's/^Total tests: //p' "$log") tests passed"
done

# The runs are compared by test case, whereas the list names methods.
comm -23 "$out"/{sqlite,dengine}.passed | sed 's/(.*//' | sort -u >"$out/different"
sed '/^#/d; /^$/d' "$project/differences.txt" | sort >"$out/listed"
report "These tests pass only on plain SQLite. See $out/dengine.log:" "$(comm -23 "$out"/{different,listed})"
report "These tests no longer differ. Remove them from $project/differences.txt:" "$(comm -13 "$out"/{different,listed})"
both=$(comm -12 "$out"/{sqlite,dengine}.passed | wc -l)
[ "$both" -ge "$least" ] || report "Too few tests passed." "At least $least must pass on both databases."
echo "$both tests passed on both databases, and $(comm -23 "$out"/{sqlite,dengine}.passed | wc -l) only on plain SQLite."
exit $code
