#!/usr/bin/env bash
# Builds programs into dist/, unless they are there and their sources have not changed since.
#     .ci/build.sh server simulator     dist/dengine and dist/dengine-sim, or one of them
#     .ci/build.sh --is-current         builds nothing, and exits with 0 if dist/dengine is up to date
#     NATIVE=auto     dist/dengine is one native file if this machine has a C toolchain, and otherwise runs on the .NET runtime
#     NATIVE=yes, no  requires the native binary, or the one that runs on the runtime
#     NATIVE=any      keeps either kind; a new one runs on the runtime, which avoids minutes of native compilation
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
native=${NATIVE:-auto}
server=transport/Server/DEngine.Server.csproj
simulator=simulation/CommandLine/dengine-sim.csproj
[[ $native =~ ^(auto|yes|no|any)$ ]] || { echo "NATIVE must be auto, yes, no or any, not \"$native\"." >&2; exit 2; }

# A checksum of the names and contents of the sources. Unlike timestamps, it also changes when a file is deleted or moved: fingerprint DIRECTORY ...
fingerprint() {
  find "$@" Directory.* global.json .ci/build.sh -type d \( -name bin -o -name obj \) -prune -o \
    -type f \( -name '*.cs' -o -name '*.proto' -o -name '*.csproj' -o -name '*.targets' -o -name 'Directory.*' -o -name global.json -o -name build.sh -o -path '*/Page/*' \) -exec cksum {} + \
    | LC_ALL=C sort | cksum
}

say() { printf '[%3d s] %s\n' "$SECONDS" "$*"; }

restore() { dotnet restore "$@" -v quiet >/dev/null 2>&1; }

# Prints each project as it is compiled. The program is compiled last, and then the last step begins: publish PROJECT LAST_STEP OPTION ...
publish() {
  say "2 of 3: compiling the sources"
  # The analyzers are left to `dotnet build` and CI: here they would only make the first start slower.
  dotnet publish "$1" -c Release --nologo -v minimal -p:RunAnalyzers="${ANALYZERS:-false}" \
    -p:PublishDocumentationFiles=false -p:PublishReferencesDocumentationFiles=false "${@:3}" | show_progress "$(basename "$1" .csproj)" "$2"
}

# show_progress PROGRAM LAST_STEP
show_progress() {
  local line project
  while IFS= read -r line; do
    read -r project _ <<<"$line"
    case $line in
      *': error '* | *': warning '*) printf '%s\n' "$line" ;;
      *' -> '*.dll*)
        say "        $project"
        [ "$project" != "$1" ] || say "3 of 3: $2"
        ;;
      *' -> '* | *' to restore'* | *' for restore'* | *' Restored '* | *'Generating native code'*) ;;
      *) printf '%s\n' "$line" ;;
    esac
  done
}

# Precompiles for this machine (ReadyToRun), so that startup does not wait for the JIT: publish_for_runtime PROJECT DIRECTORY
publish_for_runtime() {
  if restore "$1" -p:ForThisMachine=true; then
    publish "$1" "compiling ahead of time, for faster startup" -o "$2" -p:ForThisMachine=true
  else
    echo "The package that compiles ahead of time cannot be restored, so the program will start more slowly."
    publish "$1" "copying the files" -o "$2"
  fi
}

# Prints why a native server cannot be built here, or nothing if it can.
obstacle() {
  local probe
  probe=$(mktemp)
  if ! { echo 'int main(void) { return 0; }' | "$(command -v clang || command -v gcc)" -x c -o "$probe" -; } >/dev/null 2>&1; then
    echo "there is no C toolchain (clang or gcc)"
  elif ! restore "$server" -p:NativeFile=true; then
    echo "the package of the native compiler cannot be restored"
  fi
  rm -f "$probe"
}

# The file dist/.server has a line for each value of NATIVE that dist/dengine satisfies. Sets $sources.
server_is_current() {
  sources=$(fingerprint core storage transport)
  [ -x dist/dengine ] && grep -sqxF "$native $sources" dist/.server
}

build_server() {
  local sources why="" satisfied
  if server_is_current; then return; fi

  say "Building dist/dengine"
  say "1 of 3: fetching packages"
  case $native in
    no | any) satisfied="no any" ;;
    *)
      why=$(obstacle)
      [ -z "$why" ] || [ "$native" = auto ] || { echo "dist/dengine cannot be native: $why." >&2; exit 1; }
      if [ -z "$why" ]; then satisfied="yes auto any"; else satisfied="no auto any"; fi
      ;;
  esac
  [ -z "$why" ] || echo "dist/dengine will need the .NET runtime, because $why."

  # Files are removed and not overwritten, because a cluster may be running on them. For the same reason a native build leaves dist/server alone.
  rm -f dist/.server
  if [[ $satisfied = yes* ]]; then
    publish "$server" "compiling the Native AOT binary, the longest step; NATIVE=no leaves it out" -o artifacts/native -p:NativeFile=true
    rm -f dist/dengine dist/dengine.{dbg,dll}
    cp -R artifacts/native/{dengine*,*e_sqlite3*} dist/
  else
    rm -rf dist/server dist/dengine dist/dengine.{dbg,dll}
    publish_for_runtime "$server" dist/server
    ln -s server/dengine dist/dengine
    # On Windows, ln makes a copy, which finds its libraries only in its own directory.
    [ -L dist/dengine ] || cp -R dist/server/. dist/
  fi
  printf "%s $sources\n" $satisfied >dist/.server
  if [ "$native" = any ]; then say "dist/dengine is built. It runs on the .NET runtime; \`make build\` makes it a Native AOT binary."; else say "dist/dengine is built."; fi
}

build_simulator() {
  local sources
  sources=$(fingerprint core storage simulation transport/Server/CommandLine/Shared)
  if [ -x dist/dengine-sim ] && grep -sqxF "$sources" dist/.simulator; then return; fi

  say "Building dist/dengine-sim"
  say "1 of 3: fetching packages"
  rm -f dist/.simulator dist/dengine-sim*
  publish_for_runtime "$simulator" dist
  echo "$sources" >dist/.simulator
  say "dist/dengine-sim is built."
}

if [ "${1:-}" = --is-current ]; then server_is_current; exit; fi
[ $# -gt 0 ] || set -- server simulator
mkdir -p dist
for program in "$@"; do
  [[ $program =~ ^(server|simulator)$ ]] || { echo "Unknown program \"$program\". Use server or simulator." >&2; exit 2; }
  "build_$program"
done
