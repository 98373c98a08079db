#!/usr/bin/env bash
# Runs tests/PlatformCheck: the conformance suite on real files, and three nodes through kills, on both kinds of storage and with TLS.
#     .ci/test-platforms.sh here              on this machine, whatever its platform
#     .ci/test-platforms.sh windows arm64     on Linux for x64: the archive for Windows under Wine, and that for arm64 under qemu
set -euo pipefail
cd "$(dirname "$0")/.."
exec </dev/null
. .ci/tools.sh
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
# The runtime maps compiled code twice. Wine 8 crashes when that is freed, and qemu runs stale code.
export DOTNET_EnableWriteXorExecute=0
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
work=$PWD/artifacts/platforms
failed=()
mkdir -p "$work"

publish_check() { dotnet publish tests/PlatformCheck -c Release --artifacts-path artifacts/build --nologo -v quiet -p:RunAnalyzers=false -o "$work/check-$1" "${@:2}"; }

# Takes the program from its archive, as a user does: unpack PLATFORM
unpack() {
  .ci/dist.sh "$1" >"$work/built" || { cat "$work/built"; exit 1; }
  (cd "$work" && tar -xzf "../dist/dengine-$version-$1.tar.gz")
  server=$work/dengine-$version-$1/dengine
}

# check NAME COMMAND ...
check() {
  local said
  if said=$("${@:2}" 2>&1); then echo "$1: $(tail -n 1 <<<"$said")"; else printf '%s\n%s: FAILED\n' "$said" "$1"; failed+=("$1"); fi
}

# cluster NAME STORAGE SECURITY COMMAND ...
cluster() { check "$1, $2, $3" dotnet "$work/check-here/DEngine.PlatformCheck.dll" cluster "${@:2}"; }

platform_here() {
  unpack "$(dotnet msbuild transport/Server -getProperty:NETCoreSdkPortableRuntimeIdentifier | tr -d '\r')"
  check "here, storage" dotnet "$work/check-here/DEngine.PlatformCheck.dll" storage
  cluster here wal tls "$server"
  cluster here faster clear "$server"
}

platform_windows() {
  install_packages wine wine64
  # Not in the checkout: Wine links drive Z: to the root, and `dotnet format` would follow that link through the whole machine.
  WINEPREFIX=$(mktemp -d)
  export WINEPREFIX WINEDEBUG=-all
  trap 'wineserver --wait; rm -rf "$WINEPREFIX"' EXIT
  unpack win-x64
  publish_check win-x64 -r win-x64 --self-contained
  wine wineboot --init >/dev/null 2>&1
  check "windows, storage" wine "$work/check-win-x64/DEngine.PlatformCheck.exe" storage
  cluster windows wal clear wine "$server.exe"
  cluster windows faster clear wine "$server.exe"
  # No TLS: Wine 8 can neither create nor import a private key (NTE_NOT_SUPPORTED).
}

platform_arm64() {
  install_packages qemu-user clang gcc-aarch64-linux-gnu libc6-dev-arm64-cross
  need_arm64_libraries "$work/arm64"
  local qemu=(qemu-aarch64 -L "$work/arm64")
  unpack linux-arm64
  publish_check linux-arm64 -r linux-arm64 --self-contained
  check "arm64, storage" "${qemu[@]}" "$work/check-linux-arm64/DEngine.PlatformCheck" storage
  cluster arm64 wal tls "${qemu[@]}" "$server"
  cluster arm64 faster clear "${qemu[@]}" "$server"
}

[ $# -gt 0 ] || set -- here
for platform in "$@"; do [[ $platform =~ ^(here|windows|arm64)$ ]] || { echo "Unknown platform \"$platform\". Use here, windows or arm64." >&2; exit 2; }; done
publish_check here
for platform in "$@"; do "platform_$platform"; done
[ ${#failed[@]} -eq 0 ] || { printf 'failed: %s\n' "${failed[@]}"; exit 1; }
