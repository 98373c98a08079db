#!/usr/bin/env bash
# Builds the server and the simulator into dist/, for `make build`.
#     NATIVE=auto     dist/dengine is one native file if this machine has a C toolchain, and otherwise runs on the .NET runtime
#     NATIVE=yes, no  only the one, or only the other
set -euo pipefail
cd "$(dirname "$0")/.."
native=${NATIVE:-auto}
server=transport/Server/DEngine.Server.csproj
[[ $native =~ ^(auto|yes|no)$ ]] || { echo "NATIVE is auto, yes or no, not \"$native\"." >&2; exit 2; }

# The analyzers are left to `dotnet build` and CI: here they would only make the first start slower.
publish() {
  dotnet publish -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}" \
    -p:PublishDocumentationFiles=false -p:PublishReferencesDocumentationFiles=false "$@"
}

# With code for this machine beside the IL, so that a program does not begin by compiling itself. The compiler for that is a package.
publish_managed() {
  if dotnet restore "$1" -p:ForThisMachine=true -v quiet >/dev/null 2>&1; then
    publish "$1" -o dist -p:ForThisMachine=true
  else
    echo "The package that compiles ahead of time cannot be restored: $(basename "$1" .csproj) will start more slowly."
    publish "$1" -o dist
  fi
}

# Says why the server cannot be native here; nothing if it can.
obstacle() {
  local probe
  probe=$(mktemp)
  if ! { echo 'int main(void) { return 0; }' | "$(command -v clang || command -v gcc)" -x c -o "$probe" -; } >/dev/null 2>&1; then
    echo "there is no C toolchain (clang or gcc)"
  elif ! dotnet restore "$server" -p:NativeFile=true -v quiet >/dev/null 2>&1; then
    echo "the package of the native compiler cannot be restored"
  fi
  rm -f "$probe"
}

echo "Building the server and the simulator into dist/; the first time takes two or three minutes ..."
if [ "$native" != no ] && why=$(obstacle) && [ -n "$why" ]; then
  [ "$native" = auto ] || { echo "dist/dengine cannot be native: $why." >&2; exit 1; }
  echo "dist/dengine will need the .NET runtime, because $why."
  native=no
fi

[ "$native" = no ] || publish "$server" -o artifacts/native -p:NativeFile=true

# Neither kind leaves files to the other. A file that is running cannot be overwritten.
rm -f dist/dengine dist/dengine.{dbg,deps.json,runtimeconfig.json,staticwebassets.endpoints.json} dist/*.{dll,pdb} dist/.built*
publish_managed simulation/CommandLine/dengine-sim.csproj
if [ "$native" = no ]; then publish_managed "$server"; else cp -R artifacts/native/dengine* dist/; fi

# For make: this also is what NATIVE=auto gives.
if [ "$native" != no ]; then touch dist/.built-{auto,yes}; elif [ "${NATIVE:-auto}" = auto ]; then touch dist/.built-{auto,no}; fi
