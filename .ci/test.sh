#!/usr/bin/env bash
# Builds and runs test projects (all of them, or those named, as Core or by a path) and ends with the line
#     N passed, N failed[, N skipped]
# which counts what ran. Exit code 0: at least one test ran, none failed, and every project was built and ran to completion.
# Output of a project is shown when it fails; otherwise one line for each project. With COVERAGE=DIRECTORY, coverlet writes its results there.
# Tests with the trait Size=Long are left to `make release-check`, which sets FILTER, and NO_SKIPS=1: then a skipped test fails the run too.
#     TIER=first        only the first tier: the projects in $first_tier, without their tests that have the trait Size=Medium
#     TIER=rest         every test that is not in the first tier
#     LANE=processes    only the projects of one lane (processes, clocks or compute), to spread a run over several machines
#     REPEAT=N          runs the selection N times, alongside a process that keeps one core busy
#     DURATIONS=FILE    appends the name and duration of each test that passes to that file
#     HANG_MINUTES=10   a project in which no test finishes for this long is stopped, and its running tests are listed
#     NATIVE=any        the kind of dist/dengine, as in build.sh
#     SOLUTION_BUILT=1  skips the build, because the solution has just been built
set -uo pipefail
cd "$(dirname "$0")/.."
exec </dev/null
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
# Compilers, tests and nodes are short-lived here. Mapping their compiled code twice costs them up to a quarter of their time, and profiling it does not pay.
# Nor does optimizing a method before its 4,096th call (the number is hexadecimal): that took half of a new node's time.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=1000
# Idle threads of the pool would spin on the cores that the other tests need.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
export NATIVE=${NATIVE:-any} DENGINE_TEST_LOGS=${DENGINE_TEST_LOGS:-$PWD/artifacts/test-logs/$$}
first_tier=(Core Storage Storage.Faster Simulation EndToEnd)
repeat=${REPEAT:-1} tier=${TIER:-} lane=${LANE:-}
[[ $tier =~ ^(first|rest)?$ ]] || { echo "TIER must be first or rest, not \"$tier\"."; exit 2; }
[[ $lane =~ ^(processes|clocks|compute)?$ ]] || { echo "LANE must be processes, clocks or compute, not \"$lane\"."; exit 2; }
[[ $repeat =~ ^[1-9][0-9]*$ ]] || { echo "REPEAT must be a number of rounds, such as 20, not \"$repeat\"."; exit 2; }
[[ ${HANG_MINUTES:=10} =~ ^[1-9][0-9]*$ ]] || { echo "HANG_MINUTES must be a number of minutes, such as 10, not \"$HANG_MINUTES\"."; exit 2; }

work=$(mktemp -d)
selection=artifacts/tests-$$.slnf
helpers=""
trap 'kill $helpers 2>/dev/null; rm -rf "$work" "$selection"' EXIT
touch "$work"/{counts,failures,skips}

build() {
  "$@" >"$work/build" 2>&1 && return
  cat "$work/build"
  echo "The build failed: $*"
  echo "0 passed, 1 failed"
  exit 1
}

# Prints the project file for a name or a path.
find_project() {
  local path
  for path in tests/"$1".Tests/*.csproj tests/"$1"/*.csproj "$1" "${1%/}"/*.csproj; do
    if [ -f "$path" ] && [[ $path = *[Tt]ests/*.csproj ]]; then echo "$path"; return; fi
  done
  return 1
}

# Prints the filter for a project's tests. The two tiers' filters are complements, so each test runs in exactly one of them: filter_of PROJECT
filter_of() {
  local name filter=${FILTER:-Size!=Long}
  name=${1#tests/} name=${name%%.Tests/*}
  if [ "$tier" = first ]; then
    filter="($filter)&Size!=Medium&Size!=Long"
  elif [ "$tier" = rest ] && [[ " ${first_tier[*]} " = *" $name "* ]]; then
    filter="($filter)&(Size=Medium|Size=Long)"
  fi
  echo "$filter"
}

options=(--logger "console;verbosity=normal" --results-directory "${COVERAGE:-$work/results}")
options+=(--blame-hang-timeout "${HANG_MINUTES}m" --blame-hang-dump-type none)
[ -z "${COVERAGE:-}" ] || options+=(--settings tests/coverage.runsettings)

tests_dist=""
if [ "$tier" = first ]; then
  set -- "${first_tier[@]}"
  # Publishing the server takes longer than its tests in this tier, so by default they run the ordinary build output.
  if [ "$NATIVE" = yes ] || .ci/build.sh --is-current; then tests_dist=yes; fi
fi
if [ $# -gt 0 ]; then
  projects=()
  for name in "$@"; do
    project=$(find_project "$name") || {
      echo "There is no test project \"$name\". The projects are:" $(ls -d tests/*.Tests | sed 's|tests/||; s|\.Tests||') Tidy
      exit 2
    }
    projects+=("$project")
  done
  # One build for all of them, so that they share their libraries and both cores.
  mkdir -p artifacts
  printf '{"solution":{"path":"../DEngine.sln","projects":[%s]}}' "$(printf '"%s",' "${projects[@]}" | sed 's/,$//')" >"$selection"
  if [ -z "${SOLUTION_BUILT:-}" ]; then
    echo "Building ..."
    build dotnet build "$selection" -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-true}"
  fi
else
  if [ -z "${SOLUTION_BUILT:-}" ]; then
    echo "Building ..."
    # The analyzers would double the time. `dotnet build` and CI run them.
    build dotnet build DEngine.sln -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}"
  fi
  projects=(tests/*.Tests/*.csproj examples/*/Tests/*.csproj)
  # Tidy and the published server would see, or lack, coverlet's instrumentation.
  if [ -z "${COVERAGE:-}" ]; then
    projects+=(tests/Tidy/*.csproj)
    tests_dist=yes
  fi
fi

# The number after a word in the summary of a test run, which has lines such as "     Passed: 12": count WORD FILE
count() {
  local n
  n=$(sed -nE "s/^ +$1: +([0-9]+)\r?$/\1/p" "$2" | tail -n 1)
  echo "${n:-0}"
}

# Leaves the project's counts, failures and skips in $work: run_project NICENESS PROJECT
run_project() {
  local name start=$SECONDS code passed failed skipped
  name=$(basename "$2" .csproj)
  local out=$work/$name.running
  nice -n "$1" dotnet test "$2" -c Release --no-build --nologo --filter "$(filter_of "$2")" "${options[@]}" >"$out" 2>&1
  code=$?
  passed=$(count Passed "$out") failed=$(count Failed "$out") skipped=$(count Skipped "$out")
  if [ "$code" -ne 0 ] || { [ -n "${NO_SKIPS:-}" ] && [ "$skipped" -gt 0 ]; }; then grep -vE '^(  Passed |\[xUnit\.net |Ok, passed |Attachments:|  /.*/Sequence_)' "$out"; fi
  if [ "$code" -ne 0 ] && [ "$failed" -eq 0 ]; then
    # Counted as a failure: a total without the project would look better than it is.
    echo "$name did not run to completion (exit code $code)" >>"$work/failures"
    failed=1
  fi
  {
    grep -E -A 2 '^  Failed .* \[.*\]' "$out" | grep -vE '^(--|  Error Message:)'
    sed -nE '/^The tests? running when the crash occurred/,/^\r?$/{ /^(The test|\r?$)/!s/^/  Hung or crashed: /p; }' "$out"
  } | cut -c 1-300 >>"$work/failures"
  sed -nE '/^\[xUnit\.net .*\[SKIP\]/{ n; s/^[^]]*\] +//p; }' "$out" >>"$work/skips"
  if [ -n "${DURATIONS:-}" ]; then grep -E '^  Passed ' "$out" >>"$DURATIONS"; fi
  rm "$out"
  echo "$passed $failed $skipped" >>"$work/counts"
  printf '%-28s %6d passed %4d failed %4d skipped %6ds\n' "$name" "$passed" "$failed" "$skipped" "$((SECONDS - start))"
}

# Runs projects one after another: run NICENESS PROJECT ...
run() {
  local round project
  for ((round = 0; round < repeat; round++)); do
    for project in "${@:2}"; do run_project "$1" "$project"; done
  done
}

show_progress() {
  local out line
  while sleep 30 >/dev/null 2>&1 3>&- && kill -0 $$ 2>/dev/null; do
    line=""
    for out in "$work"/*.running; do
      [ ! -e "$out" ] || line+=", $(grep -cE '^  (Passed|Failed|Skipped) ' "$out") in $(basename "$out" .running)"
    done
    [ -z "$line" ] || echo "  after $SECONDS s, finished tests: ${line#, }"
  done
}

# Tests on real clocks wait much of the time, and should get the CPU when they wake. So CPU-bound projects have a lower priority, and get about a
# tenth of a normal share. At a much lower priority, any other busy program would starve them.
computing_niceness=10
[ -z "${REPEAT:-}" ] || computing_niceness=0

# Only these tests need dist/dengine, so the others run while it is compiled. If that fails, their project is missing from the counts, which is a failure.
run_processes() {
  if [ -n "$tests_dist" ] && [ $# -gt 0 ]; then
    if ! nice -n "$computing_niceness" .ci/build.sh server </dev/null >"$work/server" 2>&1 3>&-; then
      cat "$work/server"
      echo "The build of dist/dengine failed, so the tests of real processes did not run." | tee -a "$work/failures"
      return
    fi
    # The tests recognize a server that runs on the runtime by the files next to it, so resolve the link.
    export DENGINE_PROGRAM=$PWD/dist/dengine
    [ ! -L dist/dengine ] || DENGINE_PROGRAM=$PWD/dist/$(readlink dist/dengine)
  fi
  run 0 "$@"
}

processes=() on_clocks=() computing=()
for project in "${projects[@]}"; do
  case "$project" in
    *Server.Tests* | *EndToEnd.Tests*) processes+=("$project") ;;
    *Aspire.Tests* | *EntityFrameworkCore.Tests* | *Extensions.Tests* | *Hosting.Tests* | *Network.Tests* | *Runtime.Tests* | *Sqlite.Tests*) on_clocks+=("$project") ;;
    *) computing+=("$project") ;;
  esac
done
[[ $lane =~ ^(processes)?$ ]] || processes=()
[[ $lane =~ ^(clocks)?$ ]] || on_clocks=()
[[ $lane =~ ^(compute)?$ ]] || computing=()
selected=$((${#processes[@]} + ${#on_clocks[@]} + ${#computing[@]}))
# Without Server.Tests a core is free, so two CPU-bound projects run concurrently.
beside=()
if [[ ${processes[*]-} != *Server.Tests* ]] && [ ${#computing[@]} -gt 1 ]; then
  half=$((${#computing[@]} / 2))
  beside=("${computing[@]:half}") computing=("${computing[@]:0:half}")
fi
show_progress &
helpers=$!
if [ -n "${REPEAT:-}" ]; then
  # The busy loop also ends when this script is killed.
  while kill -0 $$ 2>/dev/null; do :; done &
  helpers+=" $!"
fi
disown -a
# A pipeline, not a job in the background: Ctrl+C must reach all of them.
exec 3>&1
run "$computing_niceness" ${computing[@]+"${computing[@]}"} >&3 | run "$computing_niceness" ${beside[@]+"${beside[@]}"} >&3 \
  | run 0 ${on_clocks[@]+"${on_clocks[@]}"} >&3 | run_processes ${processes[@]+"${processes[@]}"}

if [ -s "$work/skips" ]; then
  echo "Tests were skipped for these reasons. \`make release-check\` installs missing programs and releases."
  sort "$work/skips" | uniq -c
fi
if [ "$tier" = first ]; then
  echo "This was the first tier of tests. \`make test-all\` runs the complete suite, and \`make release-check\` adds the long tests."
elif [ -z "${FILTER:-}" ]; then
  echo "The long tests were left out. \`make release-check\` runs them, and TEST=part_of_a_name runs one."
fi
if [ "$tier" != first ] && [ -n "$tests_dist" ] && [ -e dist/.server ] && ! grep -q '^yes ' dist/.server; then
  echo "The real processes ran on the .NET runtime. After \`make build\`, or with NATIVE=yes, they are the Native AOT binary."
fi
# Print the failures again, because the end of the output is read first.
cat "$work/failures"
[ ! -d "$DENGINE_TEST_LOGS" ] || find "$DENGINE_TEST_LOGS" -mindepth 1 -maxdepth 1 -exec echo "The logs of a failed test's nodes:" {} \;
[ -z "$(tr -d '0 \n' <"$work/counts")" ] && echo "No test matches: ${FILTER:-Size!=Long}"
awk -v projects=$((selected * repeat)) -v no_skips="${NO_SKIPS:-}" '
  { passed += $1; failed += $2; skipped += $3 }
  END {
    failed += projects - NR
    printf "%d passed, %d failed%s\n", passed, failed, skipped ? ", " skipped " skipped" : ""
    exit !(failed == 0 && passed > 0 && !(no_skips && skipped))
  }' "$work/counts"
