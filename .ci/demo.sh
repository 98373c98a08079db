#!/usr/bin/env bash
# Runs `dengine demo`. It uses dist/dengine if that is up to date, and otherwise compiles only the server, which is faster than publishing it.
set -euo pipefail
cd "$(dirname "$0")/.."
if NATIVE=any .ci/build.sh --is-current; then exec dist/dengine demo; fi
echo "Building the server ..."
# The same settings as in test.sh, so that `make test` reuses what is compiled here.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0
output=$(dotnet build transport/Server -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}") || { echo "$output"; exit 1; }
exec dotnet transport/Server/bin/Release/net11.0/dengine.dll demo
