#!/usr/bin/env bash
# Compiles a program against the client of release dd92420, and runs that binary on the present one. It uses the types that have moved to DEngine.Protocol.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
released=$(.ci/build-released.sh)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cat >"$work/old.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net10.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><Reference Include="${released%/*}/DEngine.Client.dll" /><Reference Include="${released%/*}/DEngine.Protocol.dll" /></ItemGroup>
</Project>
XML
cat >"$work/Program.cs" <<'CS'
using System.Net;
using System.Net.Sockets;
using DEngine;

var page = new ScanPage([new KeyValueEntry("k"u8.ToArray(), "v"u8.ToArray(), 1) with { Revision = 7 }], 7, false);
(_, _, long revision) = page.Entries[0];
using var silent = new TcpListener(IPAddress.Loopback, 0);
silent.Start();
await using DEngineClient client = DEngineClient.Connect(silent.LocalEndpoint.ToString());
try
{
    await client.GetAsync("");
}
catch (DEngineException error) when (error is InvalidRequestException)
{
    Console.WriteLine($"{page.Entries[0].ValueText} {revision} {error.Code} {typeof(ErrorCodes).Assembly.GetName().Name}");
}
CS

says() {
  local said
  said=$(dotnet "$work/out/old.dll")
  [ "$said" = "$1" ] || { echo "released binary: it says \"$said\", not \"$1\"" >&2; exit 1; }
}

dotnet build "$work" -o "$work/out" --nologo -v quiet
says 'v 7 invalid_request DEngine.Client'
dotnet build transport/Client -c Release --nologo -v quiet -p:RunAnalyzers=false
cp transport/Client/bin/Release/net10.0/DEngine.{Client,Protocol}.dll "$work/out"
says 'v 7 invalid_request DEngine.Protocol'
echo "released binary: ok"
