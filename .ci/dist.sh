#!/usr/bin/env bash
# Builds an archive of `dengine` for each platform named, or for this one, into artifacts/dist, and SHA256SUMS over all archives there.
# No archive needs .NET. For this machine's platform the program is a single native binary, and so is linux-arm64 if clang and its cross
# toolchain are installed. Other platforms get a bundled runtime, because a native binary must be linked on its own platform.
#     .ci/dist.sh [RUNTIME_IDENTIFIER ...]     such as linux-arm64, win-x64 or osx-arm64
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
own=$(dotnet msbuild transport/Server -getProperty:NETCoreSdkPortableRuntimeIdentifier | tr -d '\r')
mkdir -p artifacts/dist

for platform in ${*:-$own}; do
  name=dengine-$version-$platform published=artifacts/publish/$platform kind=(-p:NativeFile=true)
  if [ "$own $platform" = "linux-x64 linux-arm64" ] && command -v clang >/dev/null && command -v aarch64-linux-gnu-gcc >/dev/null; then
    kind+=(-p:ObjCopyName=aarch64-linux-gnu-objcopy)
  elif [ "$platform" != "$own" ]; then
    kind=(-p:WithRuntime=true)
  fi
  echo "Building $name ..."
  rm -rf "$published"

  # Build separately from the other builds, so that the binary contains no path of this machine.
  dotnet publish transport/Server -c Release -r "$platform" "${kind[@]}" -o "$published" --artifacts-path artifacts/build --nologo -v quiet \
    -p:RunAnalyzers=false -p:ContinuousIntegrationBuild=true
  rm -rf "artifacts/dist/$name"
  mkdir "artifacts/dist/$name"
  find "$published" -maxdepth 1 -type f -not -name '*.pdb' -not -name '*.dbg' -exec cp {} "artifacts/dist/$name" \;
  cp LICENSE "artifacts/dist/$name"
  cp examples/deployment/dengine.toml "artifacts/dist/$name/dengine.example.toml"
  tar -czf "artifacts/dist/$name.tar.gz" -C artifacts/dist "$name"
  rm -r "artifacts/dist/$name"
  [ ! -f "$published/dengine.dbg" ] || gzip -1 -c "$published/dengine.dbg" >"artifacts/dist/$name.dbg.gz"
done

cd artifacts/dist
if command -v sha256sum >/dev/null; then sha256sum -- *.gz; else shasum -a 256 -- *.gz; fi | tee SHA256SUMS
echo "The archives are in artifacts/dist"
