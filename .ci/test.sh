#!/usr/bin/env bash
# Builds and runs test projects (all of them, or those named, as Core or by a path) and ends with the line
#     N passed, N failed[, N skipped]
# which counts what ran. Exit code 0: at least one test ran, none failed, and every project could be built and ran to its end.
# Output of a project is shown when it fails; otherwise one line for each project. With COVERAGE=DIRECTORY, coverlet writes its results there.
# Tests with the trait Size=Long are left to `make release-check`, which sets FILTER, and NO_SKIPS=1: then a skipped test fails the run too.
# SOLUTION_BUILT=1 says that the solution has just been built.
set -uo pipefail
cd "$(dirname "$0")/.."
exec </dev/null
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
# Compilers, tests and nodes are short-lived here: mapping their compiled code twice costs them up to a quarter of their time.
export DOTNET_EnableWriteXorExecute=0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

build() {
  "$@" >"$work/build" 2>&1 && return
  cat "$work/build"
  echo "The build failed: $*"
  echo "0 passed, 1 failed"
  exit 1
}

# Prints the project file that a name or a path means.
find_project() {
  local path
  for path in tests/"$1".Tests/*.csproj tests/"$1"/*.csproj "$1" "${1%/}"/*.csproj; do
    if [ -f "$path" ] && [[ $path = *[Tt]ests/*.csproj ]]; then echo "$path"; return; fi
  done
  return 1
}

options=(--filter "${FILTER:-Size!=Long}")
[ -z "${COVERAGE:-}" ] || options+=(--settings tests/coverage.runsettings --results-directory "$COVERAGE")

tests_dist=""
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
  selection=artifacts/tests-$$.slnf
  trap 'rm -rf "$work" "$selection"' EXIT
  printf '{"solution":{"path":"../DEngine.sln","projects":[%s]}}' "$(printf '"%s",' "${projects[@]}" | sed 's/,$//')" >"$selection"
  echo "Building ..."
  build dotnet build "$selection" -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-true}"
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

# The number after a word in the summary line of a test run: "Passed!  - Failed:     0, Passed:    12, Skipped:     0, Total: ..."
count() {
  local n
  n=$(grep -E '^(Passed|Failed|Skipped)! +- ' "$2" | tail -n 1 | sed -nE "s/.*[ -]$1: +([0-9]+).*/\1/p")
  echo "${n:-0}"
}

# Runs projects one after another, and leaves their counts in $work: run NICENESS PROJECT ...
run() {
  local niceness=$1 project name start code passed failed skipped
  shift
  for project in "$@"; do
    name=$(basename "$project" .csproj) start=$SECONDS
    nice -n "$niceness" dotnet test "$project" -c Release --no-build --nologo "${options[@]}" >"$work/$name.out" 2>&1
    code=$?
    passed=$(count Passed "$work/$name.out") failed=$(count Failed "$work/$name.out") skipped=$(count Skipped "$work/$name.out")
    if [ "$code" -ne 0 ] || { [ -n "${NO_SKIPS:-}" ] && [ "$skipped" -gt 0 ]; }; then cat "$work/$name.out"; fi
    if [ "$code" -ne 0 ] && [ "$failed" -eq 0 ]; then
      # Counted as a failure: a total without the project would look better than it is.
      echo "$name did not run to its end (exit code $code)"
      failed=1
    fi
    grep -E -A 2 '^  Failed .* \[.*\]$' "$work/$name.out" | grep -vE '^(--|  Error Message:)$' | cut -c 1-300 >>"$work/failures"
    echo "$passed $failed $skipped" >>"$work/counts"
    printf '%-28s %6d passed %4d failed %4d skipped %6ds\n' "$name" "$passed" "$failed" "$skipped" "$((SECONDS - start))"
  done
}

# Tests on real clocks wait much of the time, and should get the CPU when they wake. So what only computes has a lower priority: it gets about a
# tenth of a normal share. At a much lower one it would starve beside any other busy program.
computing_niceness=10

# Only these tests need dist/dengine, so the others run while it is compiled. If that fails, their project is missing from the counts, which is a failure.
run_processes() {
  if [ -n "$tests_dist" ]; then
    if ! nice -n "$computing_niceness" .ci/build.sh server </dev/null >"$work/server" 2>&1 3>&-; then
      cat "$work/server"
      echo "The build of dist/dengine failed, so the tests of real processes did not run." | tee -a "$work/failures"
      return
    fi
    # The tests tell a server on the runtime by the files beside it.
    export DENGINE_PROGRAM=$PWD/dist/dengine
    [ ! -L dist/dengine ] || DENGINE_PROGRAM=$PWD/dist/$(readlink dist/dengine)
  fi
  run 0 "$@"
}

processes=() on_clocks=() computing=()
for project in "${projects[@]}"; do
  case "$project" in
    *Server.Tests*) processes+=("$project") ;;
    *Aspire.Tests* | *Extensions.Tests* | *Hosting.Tests* | *Network.Tests* | *Runtime.Tests*) on_clocks+=("$project") ;;
    *) computing+=("$project") ;;
  esac
done
# Without real processes a core is free, so two projects compute at once.
beside=()
if [ ${#processes[@]} -eq 0 ] && [ ${#computing[@]} -gt 1 ]; then
  half=$((${#computing[@]} / 2))
  beside=("${computing[@]:half}") computing=("${computing[@]:0:half}")
fi
# A pipeline, not a job in the background: Ctrl+C must reach all of them.
exec 3>&1
run "$computing_niceness" ${computing[@]+"${computing[@]}"} >&3 | run "$computing_niceness" ${beside[@]+"${beside[@]}"} >&3 \
  | run 0 ${on_clocks[@]+"${on_clocks[@]}"} >&3 | run_processes ${processes[@]+"${processes[@]}"}

# Once more, because the end of the output is what one reads first.
cat "$work/failures"
[ -z "$(tr -d '0 \n' <"$work/counts")" ] && echo "No test matches: ${options[1]}"
awk -v projects=${#projects[@]} -v no_skips="${NO_SKIPS:-}" '
  { passed += $1; failed += $2; skipped += $3 }
  END {
    failed += projects - NR
    printf "%d passed, %d failed%s\n", passed, failed, skipped ? ", " skipped " skipped" : ""
    exit !(failed == 0 && passed > 0 && !(no_skips && skipped))
  }' "$work/counts"
