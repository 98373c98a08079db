#!/usr/bin/env bash
# Builds releases from this repository's history, each once, and prints the folder that holds them: artifacts/released.
# A release never changes, so that folder links to a cache that all clones share: ~/.cache/dengine.
#     .ci/build-released.sh                  the server of every release that can run with the current build: VERSION/dengine; and the two programs below
#     .ci/build-released.sh --sqlite         only the SQLite example of 0.6.0, which had its own state machine: 0.6.0-sqlite/replicated-sqlite
#     .ci/build-released.sh --database       only tests/golden/database/node, on the DEngine.Sqlite of 0.7.0: 0.7.0-database/database-node
#     .ci/build-released.sh VERSION ...      only those releases
#     .ci/build-released.sh --bench VERSION  for benchmarks: VERSION-bench/dist/dengine, native if the current dist/dengine is, and its libraries
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
folder=$PWD/artifacts/released
cache=${XDG_CACHE_HOME:-${HOME:-$PWD/artifacts}/.cache}/dengine/sdk-$(dotnet --version | tr -d '\r')
mkdir -p "$folder"
mkdir -p "$cache" 2>/dev/null || cache=$PWD/artifacts/cache

# Version, commit, and the project of the server.
releases='0.1.0 dd92420 server
0.2.0 45b1a9c0 transport/Server
0.3.0 de48f005 transport/Server
0.4.0 77064bf7 transport/Server
0.5.0 0f1bc479 transport/Server
0.6.0 28137418 transport/Server
0.7.0 6129d1ad transport/Server'

# Build outside the repository, so that the current build files do not apply.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "$*" >&2; exit 1; }

# Publishes only the binaries, without analyzers or documentation: publish PROJECT OUTPUT OPTION ...
publish() {
  dotnet publish "$work/sources/$1" -c Release -o "$work/out/$2" --nologo -v quiet "${@:3}" \
    -p:RunAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:GenerateDocumentationFile=false >&2
}

# build VERSION [-bench|-native]
build() {
  local target=$folder/$1${2:+-bench} commit server
  read -r _ commit server < <(awk -v version="$1" '$1 == version' <<<"$releases") || fail "There is no release $1. The releases are" $(cut -d' ' -f1 <<<"$releases")
  # An existing benchmark link may point to the other kind of server, so it is always replaced.
  [ ! -d "$target" ] || [ -n "${2:-}" ] || return 0
  local cached=$cache/$commit${2:-}
  [ -d "$cached" ] || compile "$1" "${2:-}" "$commit" "$server" "$cached"
  ln -sfn "$cached" "$target"
}

# compile VERSION KIND COMMIT PROJECT DIRECTORY
compile() {
  local commit=$3 server=$4 target=$5
  git cat-file -e "$commit^{commit}" 2>/dev/null || fail "This clone lacks release $1 (commit $commit). Run: git fetch --unshallow"
  echo "Building release $1 ..." >&2
  rm -rf "$work/sources"
  mkdir -p "$work/sources" "$cache"
  git archive "$commit" | tar -x -C "$work/sources"
  [ -z "$2" ] || [ -d "$work/sources/bench/Etcd" ] || fail "Release $1 does not support the requests that the benchmark sends. Use 0.2.0 or later."
  case $2 in
    -bench) publish "$server" dist -p:ForThisMachine=true ;;
    -native)
      publish "$server" dist -p:NativeFile=true
      publish "$server" bench
      ;;
    *)
      publish "$server" .
      add_sqlite_library
      ;;
  esac
  store "$target"
}

# The server does not use DEngine.Sqlite, but programs that are compiled against the release do.
add_sqlite_library() {
  local project=transport/Integrations/Sqlite
  [ -d "$work/sources/$project" ] || return 0
  publish "$project" ../sqlite
  cp "$work/sqlite/DEngine.Sqlite.dll" "$work/out"
}

# Moves the output to the cache: store DIRECTORY
store() {
  local target=$1
  # Move in two steps, because the first may copy, and an interrupted build must not leave a folder with the final name.
  mv "$work/out" "$target.$$"
  # Another clone may have finished first.
  if [ -d "$target" ]; then rm -rf "$target.$$"; else mv "$target.$$" "$target"; fi
}

# Compiles $work/sources against a release's libraries. The program has no deps.json, so a test can replace the libraries with the current ones.
# compile_sqlite_program NAME VERSION DIRECTORY
compile_sqlite_program() {
  cat >"$work/sources/$1.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable><NuGetAudit>false</NuGetAudit>
    <GenerateDependencyFile>false</GenerateDependencyFile><ServerGarbageCollection>false</ServerGarbageCollection>
    <InvariantGlobalization>true</InvariantGlobalization><UseCurrentRuntimeIdentifier>true</UseCurrentRuntimeIdentifier><SelfContained>false</SelfContained>
  </PropertyGroup>
  <ItemGroup>
    <Reference Include="$folder/$2/DEngine.*.dll" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.0" />
  </ItemGroup>
</Project>
XML
  publish "$1.csproj" .
  store "$3"
}

build_sqlite_example() {
  local commit=28137418 target=$folder/0.6.0-sqlite
  local cached=$cache/$commit-sqlite
  [ ! -d "$target" ] || return 0
  if [ ! -d "$cached" ]; then
    build 0.6.0
    rm -rf "$work/sources"
    mkdir "$work/sources"
    git archive "$commit:examples/sqlite" | tar -x -C "$work/sources"
    compile_sqlite_program replicated-sqlite 0.6.0 "$cached"
  fi
  ln -sfn "$cached" "$target"
}

# The database node's sources come from the working tree, so their checksum is part of its name in the cache.
build_database_node() {
  local sources=(tests/golden/database/{Meter,Notebook,Workload,node/Program}.cs) cached
  cached=$cache/0.7.0-database-$(cat "${sources[@]}" | cksum | cut -d' ' -f1)
  if [ ! -d "$cached" ]; then
    build 0.7.0
    rm -rf "$work/sources"
    mkdir "$work/sources"
    cp "${sources[@]}" "$work/sources"
    compile_sqlite_program database-node 0.7.0 "$cached"
  fi
  ln -sfn "$cached" "$folder/0.7.0-database"
}

if [ "${1:-}" = --sqlite ]; then
  build_sqlite_example
elif [ "${1:-}" = --database ]; then
  build_database_node
elif [ "${1:-}" = --bench ]; then
  if grep -sq '^yes ' dist/.server; then kind=-native; else kind=-bench; fi
  build "${2:?--bench takes a version}" $kind
else
  for version in ${*:-$(cut -d' ' -f1 <<<"$releases")}; do build "$version"; done
  if [ $# -eq 0 ]; then
    build_sqlite_example
    build_database_node
  fi
fi
echo "$folder"
