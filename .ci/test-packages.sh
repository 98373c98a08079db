#!/usr/bin/env bash
# Packs the solution and uses the packages as an application would: the programs in their READMEs are built against them outside this tree, and run.
#     NATIVE=no .ci/test-packages.sh         leaves out the application that is published with Native AOT, which needs a C toolchain
#     TRIMMED=1 .ci/test-packages.sh         also publishes and runs a trimmed application, which is too slow for CI
#     SOLUTION_BUILT=1 .ci/test-packages.sh  packs the existing build output, which contains paths of this machine
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
hosting=11.0.0
libraries=(DEngine DEngine.AspNetCore DEngine.Client DEngine.Core DEngine.Etcd DEngine.Extensions.Hosting DEngine.Protocol DEngine.Simulation
  DEngine.EntityFrameworkCore DEngine.S3 DEngine.Sqlite DEngine.Storage DEngine.Storage.Faster DEngine.Testing)
# test-extensions.sh uses these.
extensions=(DEngine.Extensions.{Caching,Configuration,DataProtection,DistributedLock,Orleans} DEngine.Aspire.{Client,Hosting})
work=$(mktemp -d)
server="" publisher=""

clean_up() {
  if [ -n "$server" ]; then kill "$server" 2>/dev/null || true; fi
  if [ -n "$publisher" ]; then kill -- "-$publisher" 2>/dev/null || true; fi
  [ -z "$server$publisher" ] || wait $server $publisher 2>/dev/null || true
  rm -rf "$work"
}
trap clean_up EXIT

fail() { printf 'packages: %s\n' "$*" >&2; exit 1; }

port=19081
is_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
while is_taken "$port" || is_taken $((port + 1)); do port=$((port + 2)); done

if [ -n "${SOLUTION_BUILT:-}" ]; then
  dotnet pack DEngine.sln -c Release --no-build -o "$work/packages" --nologo -v quiet
else
  make --no-print-directory packages PACKAGES="$work/packages"
fi
expected=$(printf '%s\n' "${libraries[@]}" "${extensions[@]}" DEngine.Server | LC_ALL=C sort)
for kind in nupkg snupkg; do
  packed=$(cd "$work/packages" && ls -- *."$kind" | sed -E "s/\.[0-9]+\.[0-9]+\.[0-9]+.*//" | LC_ALL=C sort)
  [ "$packed" = "$expected" ] || fail "packed as $kind: $packed; expected: $expected"
done
version=$(basename "$work"/packages/DEngine.Core.*.nupkg .nupkg)
version=${version#DEngine.Core.}

# Our packages share internals, so they pin each other. An application may use later versions of all other dependencies.
for package in "${libraries[@]}" "${extensions[@]}"; do
  dependencies=$(unzip -p "$work/packages/$package.$version.nupkg" "$package.nuspec" | sed -n '/<dependency /p')
  [[ $package = DEngine.Protocol || $package = DEngine.Aspire.Hosting ]] || grep -q 'id="DEngine' <<<"$dependencies" || fail "$package depends on none of our packages"
  ! grep 'id="DEngine' <<<"$dependencies" | grep -vF "version=\"[$version]\"" || fail "$package does not pin our packages to $version"
  ! grep -v 'id="DEngine' <<<"$dependencies" | grep -E 'version="[[(]' || fail "$package prevents applications from using later versions"
  ! grep 'id="DEngine' <<<"$dependencies" | grep -E 'exclude="[^"]*Analyzers' || fail "$package hides our analyzers from applications"
done

# Add the packages as a source next to the configured registry, and use a new cache so that nothing from an earlier run is used.
printf '<configuration><packageSources><add key="packed" value="packages" /></packageSources></configuration>\n' >"$work/nuget.config"
usual_cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
export NUGET_PACKAGES=$work/cache

# code_block PAGE NUMBER
code_block() { awk -v block="$2" '/^```/ { if (inside) exit; inside = /^```csharp/ && ++seen == block; next } inside' "$root/$1"; }

# Builds the first program of a page in its own project, which references the given packages: program NAME PAGE SDK PACKAGE=VERSION ...
# $block chooses another block as the program, and $types one with the types that it uses. If PAGE is a directory, its source files are the program.
program() {
  local name=$1 page=$2 sdk=$3 reference
  shift 3
  mkdir -p "$work/$name"
  [ -z "${types:-}" ] || code_block "$page" "$types" >"$work/$name/Types.cs"
  if [ -d "$root/$page" ]; then
    cp "$root/$page"/*.cs "$work/$name"
  else
    code_block "$page" "${block:-1}" | sed "s/127\.0\.0\.1:908[0-9]/127.0.0.1:$port/g; ${edit:-}" >"$work/$name/Program.cs"
  fi
  [ -s "$work/$name/Program.cs" ] || fail "$page has no program"
  # Check that no dependency brings extension methods that conflict with those of .NET for IAsyncEnumerable.
  echo 'internal static class Rivals { public static ValueTask<int> Count(IAsyncEnumerable<int> some) => some.Select(x => x + 1).CountAsync(); }' \
    >"$work/$name/Rivals.cs"
  {
    echo "<Project Sdk=\"$sdk\">"
    echo '<PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework>'
    echo '<Nullable>enable</Nullable><ImplicitUsings>enable</ImplicitUsings><TreatWarningsAsErrors>true</TreatWarningsAsErrors><NuGetAudit>false</NuGetAudit></PropertyGroup>'
    echo "<PropertyGroup><LangVersion>${language:-default}</LangVersion></PropertyGroup>"
    echo '<ItemGroup>'
    for reference in "$@"; do printf '<PackageReference Include="%s" Version="%s" />\n' "${reference%=*}" "${reference#*=}"; done
    echo '</ItemGroup></Project>'
  } >"$work/$name/$name.csproj"
  dotnet build "$work/$name" --nologo -v quiet -o "$work/$name/out" >"$work/$name/built" 2>&1 \
    || { cat "$work/$name/built"; fail "the program of $page cannot be built with $*"; }
  [ "$sdk" = Microsoft.NET.Sdk.Web ] || ! grep -q AspNetCore "$work/$name/out/$name.runtimeconfig.json" || fail "the program of $page needs ASP.NET Core"
}

# Builds the host program of embedding.md with a service whose types are already in $work/NAME: in_host NAME REGISTRATION USE
in_host() {
  local directory=$work/$1
  printf '%s\n' "$2" >"$directory/registration"
  printf '%s\n' "$3" >"$directory/use"
  edit="\\|^// Add your services here|r $directory/registration"$'\n'"\\|^// Use your services here|r $directory/use" \
    program "$1" docs/guides/embedding.md Microsoft.NET.Sdk "DEngine=$version" "Microsoft.Extensions.Hosting=$hosting"
}

# Builds a guide's service in that host program. The guide begins with its blocks of types; the next two register and use it: guide_in_host NAME PAGE BLOCKS_OF_TYPES
guide_in_host() {
  local number
  mkdir "$work/$1"
  for number in $(seq "$3"); do code_block "$2" "$number"; done >"$work/$1/Types.cs"
  in_host "$1" "$(code_block "$2" $(($3 + 1)))" "$(code_block "$2" $(($3 + 2)))"
}

# Runs a program in a writable directory, and requires a line in its output: says NAME LINE
says() {
  (cd "$work/$1" && timeout 180 dotnet "out/$1.dll") >"$work/$1/said" 2>&1 || { cat "$work/$1/said"; fail "$1 failed"; }
  grep -qx "$2" "$work/$1/said" || { cat "$work/$1/said"; fail "$1 did not print: $2"; }
}

# Build the client first, while the cache is empty, so that the cache then shows exactly its dependencies.
program client transport/Client/README.md Microsoft.NET.Sdk "DEngine.Client=$version"
came=$(cd "$NUGET_PACKAGES" && echo *)
[ "$came" = "dengine.client dengine.protocol" ] || fail "DEngine.Client has unexpected dependencies: $came"

program hosted transport/Client/Hosting/README.md Microsoft.NET.Sdk.Web "DEngine.Extensions.Hosting=$version"
[ ! -e "$NUGET_PACKAGES/dengine.core" ] || fail "DEngine.Extensions.Hosting depends on the engine"

# Analyzer warnings must reach an application through any package that depends on the client. This uses C# 12, like the program below.
cp "$root/.ci/misread-calls.cs" "$work/hosted/Program.cs"
dotnet build "$work/hosted" --no-restore --nologo -v quiet -p:TreatWarningsAsErrors=false -p:LangVersion=12 >"$work/warned" 2>&1 || { cat "$work/warned"; fail "misread-calls.cs does not compile"; }
diff <(awk '$NF ~ /^DENGINE/ { print NR, $NF }' "$root/.ci/misread-calls.cs") <(sed -nE 's/.*Program\.cs\(([0-9]+),.*: warning ([A-Z0-9]+):.*/\1 \2/p' "$work/warned" | sort -nu) \
  || fail "misread-calls.cs does not get exactly the warnings that it lists"
echo "packages: the client in a host, and its warnings: ok"

# From here on, reuse third-party packages from the usual cache. Ours must be unpacked again, because that cache may hold another build of this version.
mkdir "$work/others"
for package in "${usual_cache%/}"/*/; do
  name=$(basename "$package")
  [[ $name = dengine* || ! -d $package ]] || ln -s "${package%/}" "$work/others/$name"
done
export NUGET_FALLBACK_PACKAGES=$work/others

# publish NAME PROPERTY PROGRAM PACKAGE [SOURCE]
publish() {
  local name=$1 directory=$work/$1
  mkdir "$directory"
  cp "$root/.ci/$3" "$directory/Program.cs"
  [ -z "${5:-}" ] || cp "$root/.ci/$5" "$directory/"
  cat >"$directory/$name.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><Nullable>enable</Nullable><ImplicitUsings>enable</ImplicitUsings>
    <NuGetAudit>false</NuGetAudit><$2>true</$2><TrimmerSingleWarn>false</TrimmerSingleWarn>
    <DebugType>none</DebugType>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="$4" Version="$version" />
    <PackageReference Include="Microsoft.Extensions.Hosting" Version="$hosting" />
  </ItemGroup>
</Project>
XML
  cat >"$directory/appsettings.json" <<JSON
{
  "ConnectionStrings": { "Store": "127.0.0.1:$port,requestTimeout=30s", "dengine": "127.0.0.1:$port,requestTimeout=30s" },
  "DEngine": { "Cluster": { "ListenAddress": "127.0.0.1:$port", "InitialCluster": [{ "Id": 1, "Address": "127.0.0.1:$port", "Role": 1 }] } }
}
JSON
  nice -n 5 dotnet publish "$directory" --use-current-runtime --nologo -v quiet -o "$directory/out" >"$directory/built" 2>&1 \
    || { cat "$directory/built"; fail "the $name application cannot be published"; }
}

# These take minutes, so they are compiled while the other programs are built and run. With job control they get a process group, which can be killed on failure.
set -m
(
  [ "${NATIVE:-}" = no ] || publish native PublishAot trimmed-program.cs DEngine native-rules.cs
  [ "${NATIVE:-}" = no ] || publish remote PublishAot client-program.cs DEngine.Extensions.Hosting
  [ -z "${TRIMMED:-}" ] || publish trimmed PublishTrimmed trimmed-program.cs DEngine native-rules.cs
) </dev/null >"$work/publisher.out" 2>&1 &
publisher=$!
set +m

mkdir "$work/seats"
code_block README.md 2 >"$work/seats/Types.cs"
# C# 12 ignores OverloadResolutionPriority, as F# does: no call may depend on it.
language=12 in_host seats 'builder.Services.AddDEngineService<SeatHolds>("seats");' \
  'if (await host.Services.GetRequiredKeyedService<IServiceClient>("seats").SendAsync(new Hold(7))) Console.WriteLine("seat 7 is held");'
says seats hello
grep -qx 'seat 7 is held' "$work/seats/said" || fail "the service of README.md did not hold the seat"

types=2 block=3 program readme README.md Microsoft.NET.Sdk "DEngine=$version" "Microsoft.Extensions.Hosting=$hosting"
says readme 'Ada gets seat 7: True'
diff <(grep ' gets seat 7: [TF]' "$root/README.md") "$work/readme/said" || fail "the program of README.md does not print the output that the README shows"
says readme 'Ada gets seat 7: False'
types=2 block=4 program readme-simulated README.md Microsoft.NET.Sdk "DEngine.Simulation=$version"
says readme-simulated '3 seeds passed'
sed -i 's|\$"seat/{hold.Seat}"|"seat"|' "$work/readme-simulated/Types.cs"
dotnet build "$work/readme-simulated" --no-restore --nologo -v quiet -o "$work/readme-simulated/out" >/dev/null
shrunk=$(dotnet "$work/readme-simulated/out/readme-simulated.dll" 2>&1) && fail "the simulator does not find the bug that README.md plants"
[ "$(grep -c '^at .* proposing Hold' <<<"$shrunk")" -eq 2 ] || fail "the bug that README.md plants is not shrunk to two commands: $shrunk"
echo "packages: the README: ok"

program storage storage/PACKAGE.md Microsoft.NET.Sdk "DEngine.Storage=$version"
says storage 'Done: 5'

program simulation simulation/PACKAGE.md Microsoft.NET.Sdk "DEngine.Simulation=$version"
says simulation 'the balance was never negative'

edit='/^using/a Console.WriteLine(new Counter().State);' program core core/PACKAGE.md Microsoft.NET.Sdk "DEngine.Core=$version"

program testing storage/Testing/README.md Microsoft.NET.Sdk "DEngine.Testing=$version"
says testing '[1-9][0-9]* promises kept'

program store docs/guides/store.md Microsoft.NET.Sdk "DEngine=$version"
says store 'offer: Delete'

guide_in_host service docs/guides/services.md 2
says service 'book 7 is overdue, ada has it'

guide_in_host calls docs/guides/calls.md 2
says calls 'order 7 is paid, receipt for invoice/7'

guide_in_host machine docs/reference/json-state-machine.md 1
says machine 'bob: False, seat 7: ada'

types=1 block=2 program own docs/guides/own-state-machine.md Microsoft.NET.Sdk "DEngine=$version" "DEngine.Testing=$version"
says own 'tea: 1'

mkdir "$work/own-simulated"
cp "$work/own/Types.cs" "$work/own-simulated/Tally.cs"
edit='s/seeds: 20/seeds: 2/; s/20 seeds/2 seeds/' program own-simulated docs/guides/simulation.md Microsoft.NET.Sdk "DEngine.Simulation=$version"
says own-simulated '2 seeds passed'

program own-log examples/own-log Microsoft.NET.Sdk "DEngine.Testing=$version"
says own-log '[1-9][0-9]* cases passed'

# The page's fourth block tests that state machine. Two seeds show that the package works.
mkdir "$work/simulated"
cp "$work/machine/Types.cs" "$work/simulated/Seats.cs"
block=4 edit='s/seeds: 20/seeds: 2/; s/20 seeds/2 seeds/' program simulated docs/reference/json-state-machine.md Microsoft.NET.Sdk "DEngine.Simulation=$version"
says simulated '2 seeds passed'

# The warnings about state machines also reach a project that has no client.
sed -i 's/book\.Guest/System.Guid.NewGuid().ToString()/' "$work/simulated/Seats.cs"
dotnet build "$work/simulated" --no-restore --nologo -v quiet >"$work/warned" 2>&1 || true
grep -q 'Seats\.cs.*DENGINE005' "$work/warned" || { cat "$work/warned"; fail "a random id in Apply gets no warning"; }
echo "packages: a custom state machine: ok"

block=2 program web docs/guides/embedding.md Microsoft.NET.Sdk.Web "DEngine.AspNetCore=$version" "DEngine.Etcd=$version"
excluded=$(dotnet msbuild "$work/web" -getProperty:DefaultItemExcludes)
[[ $excluded = *hard-state* ]] || fail "the build targets of DEngine do not reach an application through DEngine.AspNetCore"

[ ! -e "$work/web/out/AWSSDK.Core.dll" ] || fail "a package other than DEngine.S3 depends on the AWS SDK"
program s3 transport/Integrations/S3/README.md Microsoft.NET.Sdk.Web "DEngine.S3=$version"
program database transport/Sql/Sqlite/PACKAGE.md Microsoft.NET.Sdk.Web "DEngine.Sqlite=$version"
program context transport/Sql/EntityFrameworkCore/PACKAGE.md Microsoft.NET.Sdk.Web "DEngine.EntityFrameworkCore=$version"
code_block README.md 1 >"$work/registration"
edit="1s/^/using DEngine; /; /AddDEngine(/d; /AddDbContext/{r $work/registration"$'\n''d}' \
  program readme-context transport/Sql/EntityFrameworkCore/PACKAGE.md Microsoft.NET.Sdk.Web "DEngine.EntityFrameworkCore=$version" "DEngine.AspNetCore=$version"

"$root/.ci/test-tutorial.sh" "$work/packages"
[ -z "${TRIMMED:-}" ] || "$root/.ci/test-tutorial.sh" "$work/packages" docs/guides/sqlite.md
[ -z "${TRIMMED:-}" ] || "$root/.ci/test-tutorial.sh" "$work/packages" docs/guides/ef-core.md

for library in "${libraries[@]}"; do
  unpacked=$NUGET_PACKAGES/${library,,}/$version
  for file in README.md LICENSE "lib/net11.0/*.dll" "lib/net11.0/*.xml"; do
    compgen -G "$unpacked/$file" >/dev/null || fail "$library has no $file"
  done
done

wait "$publisher" || { cat "$work/publisher.out"; exit 1; }
publisher=""

# Runs a published application that embeds a node, on both kinds of storage: run_published NAME
run_published() {
  local name=$1 directory=$work/$1 storage
  # FASTER and its XML serializer have warnings of their own.
  ! grep 'warning IL' "$directory/built" | grep -Ev 'IL[0-9]+: (FASTER|System\.Runtime\.Serialization)\.' || fail "the $name application has warnings beyond FASTER's"
  for storage in "" "DENGINE__STORAGE__LOG=faster DENGINE__STORAGE__STATE_MACHINE=faster"; do
    (cd "$directory" && rm -rf db && env DENGINE__CLUSTER__NODE_ID=1 $storage timeout 60 "out/$name") >"$directory/said" 2>&1 && grep -qx 'ada: 2' "$directory/said" \
      || { cat "$directory/said"; fail "the $name application did not count to 2${storage:+ on FASTER}"; }
  done
  echo "packages: $name: ok"
}
[ "${NATIVE:-}" = no ] || run_published native
[ -z "${TRIMMED:-}" ] || run_published trimmed

cat >"$work/n1.toml" <<TOML
[cluster]
node_id = 1
listen_address = "127.0.0.1:$port"
initial_cluster = [{ id = 1, address = "127.0.0.1:$port" }]
db_root_dir = "$work/db"
log_dir = "$work/logs"
TOML

# Starts a node in the background, and runs the client program against it: node NAME COMMAND ...
node() {
  local name=$1
  shift
  "$@" >"$work/$name.out" 2>&1 &
  server=$!
  (says client hello) || { cat "$work/$name.out"; exit 1; }
}

stop_node() {
  kill "$server"
  wait "$server" || { cat "$work/$1.out"; fail "$1 did not stop cleanly"; }
  server=""
}

# Run the manual's own command. It must not query a configured registry, where a third party may own the name. Installing this fake later version would fail.
install=$(grep -oE -m 1 'dotnet tool install --global [^`]*' "$root/docs/start/installing.md") || fail "installing.md does not explain how to install the tool"
mkdir -p "$work/checkout"/{artifacts,stranger}
echo "no package" >"$work/checkout/stranger/DEngine.Server.99.0.0.nupkg"
cp -R "$work/packages" "$work/checkout/artifacts/packages"
printf '<configuration><packageSources><clear /><add key="stranger" value="stranger" /></packageSources></configuration>\n' >"$work/checkout/nuget.config"
(cd "$work/checkout" && ${install/--global/--tool-path ../tools}) >"$work/installed" 2>&1 || { cat "$work/installed"; fail "command failed: $install"; }

# Both packages with a server must run where only a later .NET is installed. The current runtime stands in for it, under another version number.
dotnet_program=$(readlink -f "$(command -v dotnet)")
mkdir "$work/later"
cp -R "$dotnet_program" "$(dirname "$dotnet_program")/host" "$work/later"
while read -r framework number folder; do
  later=$work/later/shared/$framework/99.0.0
  mkdir -p "$later"
  ln -sf "$folder/$number"/* "$later"
  # ASP.NET Core requires the runtime of its own version.
  settings=$framework.runtimeconfig.json
  if [ -e "$later/$settings" ]; then rm "$later/$settings"; sed 's/"version": *"[^"]*"/"version": "99.0.0"/' "$folder/$number/$settings" >"$later/$settings"; fi
done < <(dotnet --list-runtimes | grep -F ' 11.' | tr -d '[]')
for package in DEngine.Server DEngine.Aspire.Hosting; do
  unzip -q "$work/packages/$package.$version.nupkg" 'tools/*' -d "$work/$package"
  env -u DOTNET_ROLL_FORWARD "$work/later/dotnet" "$(find "$work/$package" -name dengine.dll)" --version >/dev/null || fail "the server in $package does not run on a later .NET"
done

node tool "$work/tools/dengine" start --config "$work/n1.toml"
[ "$("$work/tools/dengine" get greeting --endpoints "127.0.0.1:$port")" = hello ] || fail "dengine get did not find the value that the client put"
if [ "${NATIVE:-}" != no ]; then
  ! grep warning "$work/remote/built" || fail "the native client has warnings"
  (cd "$work/remote" && timeout 60 out/remote) >"$work/remote/said" 2>&1 && grep -qx 'Ada: 37, Healthy' "$work/remote/said" || { cat "$work/remote/said"; fail "the native client failed"; }
  echo "packages: a native client: ok"
fi
stop_node tool
echo "packages: client and tool: ok"

cp "$work/n1.toml" "$work/web/"
cd "$work/web"
web=http://127.0.0.1:$((port + 1))
node web env ASPNETCORE_URLS="$web" dotnet out/web.dll
[ "$(curl -sf -m 5 "$web/greeting")" = hello ] || { cat "$work/web.out"; fail "the web application did not find the value that the client put"; }
[ "$(curl -sf -m 5 "$web/ready")" = Healthy ] || { cat "$work/web.out"; fail "the web application is not healthy"; }
stop_node web
echo "packages: in a web application: ok"
