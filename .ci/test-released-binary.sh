#!/usr/bin/env bash
# Compiles each program of released-programs against its release. That binary must work on the release's libraries and the current ones, and with the current server.
# A program ends by printing the version of the libraries that it ran on.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
releases=$(.ci/build-released.sh)
make --no-print-directory server
for project in transport/Server transport/Integrations/Sqlite; do
  [ -n "${SOLUTION_BUILT:-}" ] || dotnet build "$project" -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}" >/dev/null
done
today=$(sed -n 's|.*<Version>\(.*\)</Version>|\1|p' Directory.Build.props)
work=$(mktemp -d)
trap '{ kill $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT

fail() { echo "released binary: $*" >&2; exit 1; }

dist/dengine dev --listen 127.0.0.1:0 >"$work/server.out" 2>&1 &
until endpoint=$(grep -oE -m 1 '127\.0\.0\.1:[1-9][0-9]*' "$work/server.out" | head -n 1); [ -n "$endpoint" ]; do
  kill -0 $! 2>/dev/null || fail "the server exited: $(cat "$work/server.out")"
  sleep 0.1
done

# runs_on RELEASE VERSION_OF_LIBRARIES
runs_on() {
  local said
  said=$(cd "$work/$1" && timeout 180 dotnet out/old.dll "$endpoint") || fail "the program of $1 fails on the libraries of $2"
  [ "$said" = "$2" ] || fail "the program of $1 printed \"$said\" on the libraries of $2"
}

for program in .ci/released-programs/*.cs; do
  release=$(basename "$program" .cs)
  mkdir "$work/$release"
  cp "$program" "$work/$release/Program.cs"
  sqlite=""
  [ ! -e "$releases/$release/DEngine.Sqlite.dll" ] || sqlite='<PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.0" />'
  # Without a deps.json, the program loads the libraries in its own directory.
  cat >"$work/$release/old.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable>
    <GenerateDependencyFile>false</GenerateDependencyFile><ServerGarbageCollection>false</ServerGarbageCollection><NuGetAudit>false</NuGetAudit>
    <UseCurrentRuntimeIdentifier>true</UseCurrentRuntimeIdentifier><SelfContained>false</SelfContained>
  </PropertyGroup>
  <ItemGroup><Reference Include="$releases/$release/DEngine.*.dll" />$sqlite</ItemGroup>
</Project>
XML
  dotnet build "$work/$release" -o "$work/$release/out" --nologo -v quiet -p:RunAnalyzers=false >"$work/built" || fail "$(cat "$work/built")"
  runs_on "$release" "$release"
  cp transport/Server/bin/Release/net10.0/*.dll transport/Integrations/Sqlite/bin/Release/net10.0/DEngine.Sqlite.dll "$work/$release/out"
  runs_on "$release" "$today"
  echo "released binary: $release: ok"
done
