#!/usr/bin/env bash
# Tests the packed extensions from outside this tree, while killing processes: examples/web-farm with its embedded nodes, and three Orleans silos as their clients.
#     PACKAGES=DIRECTORY   packages that are built already
#     PORTS=211            the first digits of its ports: 21101 to 21126
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
ports=${PORTS:-211}
web=127.0.0.1:${ports}0 node=127.0.0.1:${ports}1
work=$(mktemp -d)
trap '{ kill -9 $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT

say() { echo "extensions: $*"; }
fail() { tail -n 30 "$work"/*.log >&2 || true; say "$*" >&2; exit 1; }
ask() { curl -s -m 20 --noproxy '*' "$@"; }
answers() { [ "$(ask "${@:2}")" = "$1" ]; }
must() { "$@" || fail "not true: $*"; }
soon() { local end=$((SECONDS + 120)); until "$@"; do [ $SECONDS -lt $end ] || fail "not true within two minutes: $*"; sleep "${pause:-0.2}"; done; }
crash() { { kill -9 "$1"; wait "$1" || true; } 2>/dev/null; }

for port in "$ports"{01..26}; do ! (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || fail "port $port is in use: set PORTS"; done
if [ -n "${PACKAGES:-}" ]; then cp -r "$PACKAGES" "$work/packages"; else make --no-print-directory packages PACKAGES="$work/packages"; fi
version=$(sed -n 's|.*<Version>\(.*\)</Version>|\1|p' Directory.Build.props)
cd "$work"
echo '<configuration><packageSources><add key="packed" value="packages" /></packageSources></configuration>' >nuget.config
export NUGET_PACKAGES=$work/cache

# Builds the program on standard input: build NAME PACKAGE ...
build() {
  mkdir "$1"
  cat >"$1/Program.cs"
  cat >"$1/$1.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework><Nullable>enable</Nullable><ImplicitUsings>enable</ImplicitUsings><NuGetAudit>false</NuGetAudit>
    <TreatWarningsAsErrors>true</TreatWarningsAsErrors><ServerGarbageCollection>false</ServerGarbageCollection>
  </PropertyGroup>
  <ItemGroup>$(printf "<PackageReference Include=\"%s\" Version=\"$version\" />" "${@:2}")${references:-}</ItemGroup>
</Project>
XML
  dotnet build "$1" -c Release --nologo -v quiet >build.log 2>&1 || fail "$1 cannot be built"
}

for name in Caching Configuration DataProtection DistributedLock Orleans; do
  sed -n '/^```csharp/,/^```$/{/^```/!p;}' "$root/transport/Integrations/Extensions/$name/README.md" | build "readme-$name" "DEngine.Extensions.$name"
  for file in README.md LICENSE "lib/net11.0/DEngine.Extensions.$name.xml"; do must test -s "cache/dengine.extensions.${name,,}/$version/$file"; done
done
sed -n '/^```csharp/,/^```$/{/^```/!p;}' "$root/transport/Integrations/Aspire/Client/README.md" | build Web DEngine.Aspire.Client
must test ! -e cache/dengine.core
say "the READMEs' programs build, and do not depend on the engine"

# Run the app host of the Aspire hosting README, with the server that its package includes.
mkdir apphost
sed -n '/^```csharp/,/^```$/{/^```/!p;}' "$root/transport/Integrations/Aspire/Hosting/README.md" \
  | sed "s/nodes: 3/&, port: ${ports}21/; s/(\"web\")/&.WithHttpEndpoint(${ports}24, isProxied: false)/; s/CreateBuilder(args)/CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true })/" >apphost/Program.cs
cat >apphost/apphost.csproj <<XML
$(head -n 1 "$root/examples/aspire/AppHost/AppHost.csproj")
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><NuGetAudit>false</NuGetAudit></PropertyGroup>
  <ItemGroup><PackageReference Include="DEngine.Aspire.Hosting" Version="$version" /><ProjectReference Include="../Web/Web.csproj" /></ItemGroup>
</Project>
XML
dotnet build apphost -c Release --nologo -v quiet >build.log 2>&1 || fail "the app host cannot be built"
apphost/bin/Release/net11.0/apphost >apphost.log 2>&1 &
soon answers 1 -X POST "localhost:${ports}24/visit"
kill $! && wait $!
say "an app host runs three nodes from the package alone"

identity=$(grep -o 'Include="Microsoft.AspNetCore.Identity.EntityFrameworkCore" Version="[^"]*"' "$root/Directory.Packages.props")
references="<PackageReference $identity />" build web-farm DEngine.AspNetCore DEngine.EntityFrameworkCore DEngine.Extensions.{Caching,Configuration,DataProtection,DistributedLock} <"$root/examples/web-farm/Program.cs"
for file in appsettings.json instance.sh; do sed "s/127.0.0.1:808/$web/; s/127.0.0.1:908/$node/" "$root/examples/web-farm/$file" >"web-farm/$file"; done
build silo DEngine.Extensions.Orleans <"$root/.ci/silo-program.cs"

start_instance() { sh web-farm/instance.sh "$1" >>"web$1.log" 2>&1 & instances[$1]=$!; }
find_leader() { for leader in 1 2 3; do ask -f -o /dev/null "$node$leader/primary" && return; done; return 1; }
is_locked() { [[ $(ask "$node$1/scan?prefix=locks/") = *locks/report/* ]]; }

# The time is measured from the write's response, so it does not include an election: change_banner TEXT INSTANCE ...
change_banner() {
  soon ask -f -o /dev/null "$node$2/put" -d "{\"key\":\"config/Shop/Banner\",\"value\":\"$1\"}"
  local start=${EPOCHREALTIME/[.,]/} n took
  for n in "${@:2}"; do pause=0.01 soon answers "$1" "$web$n/banner"; done
  took=$(((${EPOCHREALTIME/[.,]/} - start) / 1000))
  say "instances ${*:2} show a changed setting after $took ms"
  must test "$took" -lt 1000
}

share() {
  local n issuer
  for n in "$@"; do
    for issuer in 1 2 3; do must answers "user$issuer@example.com" -b "cookies$issuer" "$web$n/me"; done
    must answers book "$web$n/cart/7"
    must answers busy -X POST "$web$n/report/0"
  done
  say "instances $* share cookies, a cache entry and a lock"
}

for n in 1 2 3; do start_instance $n; done
for n in 1 2 3; do soon answers Welcome "$web$n/banner"; done
for n in 1 2 3; do
  user=(-H 'Content-Type: application/json' -d "{\"email\":\"user$n@example.com\",\"password\":\"Secret-1\"}")
  must ask -f "${user[@]}" "$web$((n % 3 + 1))/register"
  must ask -f "${user[@]}" -c "cookies$n" "$web$n/login?useCookies=true"
done
must ask -f -X PUT "${web}1/cart/7/book"
soon find_leader
holder=$((leader % 3 + 1)) other=$(((leader + 1) % 3 + 1))
ask -m 600 -X POST "$web$holder/report/600" >/dev/null &
soon is_locked $holder
share 1 2 3
change_banner Sale 1 2 3

crash "${instances[leader]}"
say "killed the leader, instance $leader"
change_banner Closed $holder $other
share $holder $other
# Wait past the lock's time to live, so that only renewals at the new leader can have kept it.
sleep 13
start_instance "$leader"
soon ask -f -o first-banner "$web$leader/banner"
must grep -qx Closed first-banner
share 1 2 3

crash "${instances[holder]}"
soon answers done -X POST "$web$other/report/0"
say "the lock of a killed holder became free"
start_instance $holder
soon answers Closed "$web$holder/banner"

silo=(dotnet silo/bin/Release/net11.0/silo.dll "${node}1,${node}2,${node}3")
client_counts() { timeout 120 "${silo[@]}" >client.log 2>&1 && grep -qx "silos: $1" client.log; }
for n in 1 2 3; do "${silo[@]}" "${ports}2$n" >"silo$n.log" 2>&1 & silos[n]=$!; done
for n in 1 2 3; do soon grep -sqx 'view: Active Active Active' "silo$n.log"; done
must client_counts 3
say "three silos form a cluster, and a client finds them"
soon find_leader
crash "${instances[leader]}"
crash "${silos[3]}"
killed_at=$SECONDS
for n in 1 2; do soon grep -qx 'view: Active Active Dead' "silo$n.log"; done
say "a silo that was killed together with the leader is declared dead after $((SECONDS - killed_at)) s"
must client_counts 2
say ok
