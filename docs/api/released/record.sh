#!/usr/bin/env bash
# Makes today's public surface the one that later commits must keep. Run it for a release, and commit this folder. It only adds.
set -euo pipefail
cd "$(dirname "$0")/../../.."
export DOTNET_CLI_UI_LANGUAGE=en LC_ALL=C
released=docs/api/released
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# With RecordRelease the analyzer warns of each symbol that is not recorded, in the form that it reads back.
dotnet build tests/Tidy -c Release --nologo -v quiet --no-incremental -p:RecordRelease=true -p:EnableNETAnalyzers=false -p:EnforceCodeStyleInBuild=false \
  >"$log" || { grep -v 'warning RS0016' "$log"; exit 1; }

for folder in "$released"/*/; do
  shipped=${folder}PublicAPI.Shipped.txt
  sed -n "s/.*warning RS0016: Symbol '\(.*\)' is not part of the declared public API.*\/$(basename "$folder")\.csproj\]$/\1/p" "$log" \
    | sort -u -o "$shipped" - "$shipped"
done

DENGINE_RECORD_RELEASE=1 dotnet test tests/Tidy -c Release --no-build --nologo --filter PublicApiTests
