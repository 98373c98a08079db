#!/usr/bin/env bash
# Builds the last release from this repository's history, once, and prints the folder that holds it: artifacts/released.
# A release never changes, so that folder links to a cache that all clones share: ~/.cache/dengine.
#     .ci/build-released.sh                  VERSION/dengine with its libraries, and VERSION-node/golden-node, which is tests/golden/node on them
#     .ci/build-released.sh VERSION          only the first of these
#     .ci/build-released.sh --bench VERSION  for benchmarks: VERSION-bench/dist/dengine, native if the current dist/dengine is, and its libraries
#     .ci/build-released.sh --sqlite         for a benchmark: VERSION-sqlite/replicated-sqlite, the release's examples/sqlite
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
folder=$PWD/artifacts/released
cache=${XDG_CACHE_HOME:-${HOME:-$PWD/artifacts}/.cache}/dengine/sdk-$(dotnet --version | tr -d '\r')
mkdir -p "$folder"
mkdir -p "$cache" 2>/dev/null || cache=$PWD/artifacts/cache

version=0.8.0
commit=e0f1fc59

# Build outside the repository, so that the current build files do not apply.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "$*" >&2; exit 1; }

# Publishes only the binaries, without analyzers or documentation, for an SDK and a runtime that may be newer than the release: publish PROJECT OUTPUT OPTION ...
publish() {
  dotnet publish "$work/sources/$1" -c Release -o "$work/out/$2" --nologo -v quiet "${@:3}" \
    -p:RunAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:GenerateDocumentationFile=false \
    -p:TreatWarningsAsErrors=false -p:MSBuildTreatWarningsAsErrors=false -p:RollForward=Major >&2
}

# Runs the function unless the cache has its output, and links the output: provide LINK NAME_IN_CACHE FUNCTION
provide() {
  local cached=$cache/$2
  if [ ! -d "$cached" ]; then
    rm -rf "$work/sources" "$work/out"
    mkdir -p "$work/sources" "$cache"
    "$3"
    # Move in two steps, because the first may copy, and an interrupted build must not leave a folder with the final name.
    mv "$work/out" "$cached.$$"
    # Another clone may have finished first.
    if [ -d "$cached" ]; then rm -rf "$cached.$$"; else mv "$cached.$$" "$cached"; fi
  fi
  [ "$folder/$1" -ef "$cached" ] || ln -sfn "$cached" "$folder/$1"
}

check_out() {
  git cat-file -e "$commit^{commit}" 2>/dev/null || fail "This clone lacks release $version (commit $commit). Run: git fetch --unshallow"
  echo "Building release $version ..." >&2
  git archive "$commit" | tar -x -C "$work/sources" --exclude global.json
}

server_and_libraries() {
  check_out
  publish transport/Server .
  # The server does not use these two, but programs that are compiled against the release do.
  publish transport/Integrations/EntityFrameworkCore ../sql
  cp "$work"/sql/DEngine.{Sqlite,EntityFrameworkCore}.dll "$work/out"
}

server_for_benchmarks() {
  check_out
  publish transport/Server dist -p:ForThisMachine=true
}

native_server_for_benchmarks() {
  check_out
  # A native binary contains its runtime. With the same one on both sides, a ratio compares only DEngine.
  git show "$commit:Directory.Build.props" | sed 's/net10\.0/net11.0/' >"$work/sources/Directory.Build.props"
  publish transport/Server dist -p:NativeFile=true
  publish transport/Server bench
}

sqlite_example() {
  check_out
  publish examples/sqlite .
}

node_sources=(tests/golden/{node/Program,database/{Meter,Notebook,Workload},ef-core/Ledger{,Workload},service/Library}.cs)

golden_node() {
  cp "${node_sources[@]}" "$work/sources"
  cat >"$work/sources/golden-node.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable><NuGetAudit>false</NuGetAudit>
    <ServerGarbageCollection>false</ServerGarbageCollection>
    <InvariantGlobalization>true</InvariantGlobalization><UseCurrentRuntimeIdentifier>true</UseCurrentRuntimeIdentifier><SelfContained>false</SelfContained>
  </PropertyGroup>
  <ItemGroup>
    <Reference Include="$folder/$version/DEngine.*.dll" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.0" />
    <PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="10.0.15" />
  </ItemGroup>
</Project>
XML
  publish golden-node.csproj .
}

require_last_release() { [ "$1" = "$version" ] || fail "Cannot build \"$1\": only the last release is built. Use $version."; }

if [ "${1:-}" = --sqlite ]; then
  provide "$version-sqlite" "$commit-sqlite" sqlite_example
elif [ "${1:-}" = --bench ]; then
  require_last_release "${2:-}"
  if grep -sq '^yes ' dist/.server; then
    provide "$version-bench" "$commit-native" native_server_for_benchmarks
  else
    provide "$version-bench" "$commit-bench" server_for_benchmarks
  fi
else
  require_last_release "${1:-$version}"
  provide "$version" "$commit" server_and_libraries
  # These sources come from the working tree, so their checksum is part of the name in the cache.
  [ $# -gt 0 ] || provide "$version-node" "$commit-node-$(cat "${node_sources[@]}" | cksum | cut -d' ' -f1)" golden_node
fi
echo "$folder"
