#!/usr/bin/env bash
# Checks what the last release's users are promised. The programs of its manual and its examples compile against the current libraries, and the manual's
# programs print what it says. Its client and its command line work with the current server.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
version=$(sed -n 's/^version=//p' .ci/build-released.sh)
commit=$(sed -n 's/^commit=//p' .ci/build-released.sh)
released=$(.ci/build-released.sh "$version")/$version
work=$(mktemp -d)
trap '{ kill $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT

fail() { echo "released: $*" >&2; exit 1; }

mkdir "$work/libraries"
for project in transport/Sql/EntityFrameworkCore storage/Testing transport/Server; do
  [ -n "${SOLUTION_BUILT:-}" ] || dotnet build "$project" -c Release --nologo -v quiet -p:RunAnalyzers="${ANALYZERS:-false}" >/dev/null
  cp "$project"/bin/Release/net11.0/*.dll "$work/libraries"
done

cat >"$work/Directory.Build.props" <<'XML'
<Project>
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable><RunAnalyzers>false</RunAnalyzers>
    <ServerGarbageCollection>false</ServerGarbageCollection><NuGetAudit>false</NuGetAudit><InvariantGlobalization>true</InvariantGlobalization>
    <UseCurrentRuntimeIdentifier>true</UseCurrentRuntimeIdentifier><SelfContained>false</SelfContained><OutDir>out</OutDir>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.0" />
    <PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="11.0.0" />
  </ItemGroup>
</Project>
XML

# Creates a project for the sources in $work/NAME: project NAME [LIBRARIES]
project() {
  mkdir -p "$work/$1"
  echo "<Project Sdk=\"Microsoft.NET.Sdk.Web\"><ItemGroup><Reference Include=\"${2:-$work/libraries}/DEngine.*.dll\" /></ItemGroup></Project>" >"$work/$1/$1.csproj"
}

# Prints a C# block of a page of the release. Its node gets a free port: code_block PAGE NUMBER
code_block() {
  git show "$commit:$1" | awk -v block="$2" '/^```/ { inside = /^```csharp/ && ++seen == block; next } inside' | sed 's/127\.0\.0\.1:908[0-9]/127.0.0.1:0/g'
}

# Creates a project with a file for each of these blocks: from_page NAME PAGE NUMBER ...
from_page() {
  local number
  project "$1"
  for number in "${@:3}"; do code_block "$2" "$number" >"$work/$1/Block$number.cs"; done
}

# A guide begins with its blocks of types. The next two blocks register and use them in the program of embedding.md: from_guide NAME PAGE BLOCKS_OF_TYPES
from_guide() {
  local directory=$work/$1 number
  project "$1"
  for number in $(seq "$3"); do code_block "$2" "$number"; done >"$directory/Types.cs"
  code_block "$2" $(($3 + 1)) >"$directory/registration"
  code_block "$2" $(($3 + 2)) >"$directory/use"
  code_block docs/guides/embedding.md 1 \
    | sed -e "\\|^// Add your services here|r $directory/registration" -e "\\|^// Use your services here|r $directory/use" >"$directory/Program.cs"
}

# from_example NAME [FOLDER ...]
from_example() {
  project "example-$1"
  git archive "$commit:examples/$1" "${@:2}" | tar -x -C "$work/example-$1" --exclude '*.csproj'
}

# Runs a program, and requires a line in its output: says NAME LINE [ARGUMENT ...]
says() {
  (cd "$work/$1" && timeout 180 dotnet "out/$1.dll" "${@:3}") >"$work/said" 2>&1 && grep -qx "$2" "$work/said" \
    || { cat "$work/said"; fail "the program \"$1\" of $version failed, or did not print: $2"; }
}

from_page readme README.md 1 2
from_page store docs/guides/store.md 1
from_page own docs/guides/own-state-machine.md 1 2
from_page web docs/guides/embedding.md 2
from_page database transport/Integrations/Sqlite/PACKAGE.md 1
from_page context transport/Integrations/EntityFrameworkCore/PACKAGE.md 1
from_guide service docs/guides/services.md 2
from_guide calls docs/guides/calls.md 2
from_guide machine docs/reference/json-state-machine.md 1
for example in job-queue own-io service-discovery sqlite three-nodes-embedded; do from_example "$example"; done
from_example box-office Contracts Service
project client "$released"
cp .ci/released-client.cs "$work/client"

cd "$work"
{ echo '<Solution>'; printf '<Project Path="%s" />\n' */*.csproj; echo '</Solution>'; } >all.slnx
dotnet build all.slnx --nologo -v quiet >built || { cat built; fail "a program of $version does not compile against the current libraries"; }
cd "$root"

says readme 'Ada gets seat 7: True'
says store 'offer: Delete'
says own 'tea: 1'
says service 'book 7 is overdue, ada has it'
says calls 'order 7 is paid, receipt for invoice/7'
says machine 'bob: False, seat 7: ada'
echo "released: the programs of $version on the current libraries: ok"

transport/Server/bin/Release/net11.0/dengine dev --listen 127.0.0.1:0 >"$work/server.out" 2>&1 &
until endpoint=$(grep -soE -m 1 '127\.0\.0\.1:[1-9][0-9]*' "$work/server.out" | head -n 1); [ -n "$endpoint" ]; do
  kill -0 $! 2>/dev/null || fail "the server exited: $(cat "$work/server.out")"
  sleep 0.1
done
says client "$version" "$endpoint"
for command in "put greeting hello" cluster; do
  "$released/dengine" $command --endpoints "$endpoint" >/dev/null || fail "dengine $command of $version fails on the current server"
done
[ "$("$released/dengine" get greeting --endpoints "$endpoint")" = hello ] || fail "dengine get of $version did not find the value"
echo "released: the client and the command line of $version on the current server: ok"
