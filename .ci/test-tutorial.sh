#!/usr/bin/env bash
# Follows the tutorial, or another page, outside of this tree, from the packages alone. It runs the page's commands, and saves its other blocks to the file named in the preceding sentence.
# A command with a comment is repeated until it prints that comment, as a reader would while an application starts.
#     .ci/test-tutorial.sh PACKAGES [PAGE]
set -euo pipefail
name=${2:-docs/start/tutorial.md}
page=$(cd "$(dirname "$0")/.." && pwd)/$name
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work=$(mktemp -d)
trap '{ kill -9 $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT
export NUGET_PACKAGES=${NUGET_PACKAGES:-$work/cache}
# Put the packages where the page's `dotnet pack` leaves them, in a directory next to the reader's.
mkdir -p "$work/dengine/artifacts" "$work/new"
cp -r "$1" "$work/dengine/artifacts/packages"
cd "$work/new"

fail() { tail -n 20 "$work/said" ./*.log >&2 2>/dev/null || true; echo "$name: $*" >&2; exit 1; }

is_taken() { local last; for last in 1 2 3; do (exec 3<>"/dev/tcp/127.0.0.1/$1$last") 2>/dev/null && return; done; return 1; }
web=1950
while is_taken "$web" || is_taken $((web + 1)); do web=$((web + 2)); done

# step COMMAND
step() {
  local end=$((SECONDS + 120))
  if ! [[ $1 =~ ^(.*[^ ])\ +\#\ (.*)$ ]]; then eval "$1" >>"$work/said" 2>&1 </dev/null || fail "command failed: $1"; return; fi
  until [ "$(eval "${BASH_REMATCH[1]}" </dev/null)" = "${BASH_REMATCH[2]}" ]; do
    [ $SECONDS -lt $end ] || fail "unexpected output from: $1"
    sleep 0.2
  done
}

# save SENTENCE TEXT
save() {
  [[ $1 =~ ^In\ \`([^\`]+)\`,\ replace\ the\ [a-z]+\ \`([^\`]+)\`:$ ]] || [[ $1 =~ \`([^\`]+)\`:$ ]] || fail "no file is named in: $1"
  local file=${BASH_REMATCH[1]} comment=${BASH_REMATCH[2]:-} old
  if [ -z "$comment" ]; then printf '%s' "$2" >"$file"; return; fi
  old=$(<"$file")
  [[ $old = *"$comment"* ]] || fail "$file has no $comment"
  printf '%s\n' "${old/"$comment"/"$2"}" >"$file"
}

language="" sentence="" text=""
while IFS= read -r -u 4 line; do
  if [ "$line" = '```' ]; then
    [ "$language" = sh ] || save "$sentence" "$text"
    language="" text=""
  elif [[ $line = '```'* ]]; then language=${line#'```'}
  elif [ "$language" = sh ]; then step "$line"
  elif [ -n "$language" ]; then text+=$line$'\n'
  elif [ -n "$line" ]; then sentence=$line
  fi
done 4< <(sed "s/127\.0\.0\.1:808/127.0.0.1:$web/g; s/127\.0\.0\.1:908/127.0.0.1:$((web + 1))/g" "$page")
! grep -E ': (warning|error) ' "$work/said" || fail "the compiler reported warnings or errors"
! grep -q '^dotnet test' "$page" || grep -qE 'Passed: +1,|succeeded: 1' "$work/said" || fail "the test did not pass"
echo "packages: $name: ok"
