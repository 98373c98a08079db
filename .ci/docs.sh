#!/usr/bin/env bash
# Builds the documentation site into artifacts/site. A broken link fails the build.
#     SOURCES_URL=URL    the prefix for links to source files, such as https://github.com/OWNER/NAME/blob/COMMIT; without it they are plain text
#     SOLUTION_BUILT=1   skips the build, because the solution has just been built
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
# Tidy references every library, so its output has their assemblies and XML comments in one place.
[ -n "${SOLUTION_BUILT:-}" ] || dotnet build tests/Tidy -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}"
dotnet tool restore >/dev/null
rm -rf artifacts/site artifacts/site-source
dotnet docfx metadata docs/site/docfx.json --warningsAsErrors --logLevel warning
dotnet run docs/site/stage.cs -- artifacts/site-source ${SOURCES_URL:+"$SOURCES_URL"}
dotnet docfx build docs/site/docfx.json --warningsAsErrors --logLevel warning
echo "The site is in artifacts/site. To browse it: dotnet docfx serve artifacts/site"
