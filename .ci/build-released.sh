#!/usr/bin/env bash
# Builds the server of release dd92420 from this repository's history, once, and prints its path.
set -euo pipefail
cd "$(dirname "$0")/.."
release=dd92420
target=$PWD/artifacts/released/$release

if [ ! -x "$target/dengine" ]; then
  git cat-file -e "$release^{commit}" 2>/dev/null || { echo "This clone lacks the commit $release. Run: git fetch --unshallow" >&2; exit 1; }
  # Outside the repository, so that today's build files do not apply to it.
  sources=$(mktemp -d)
  trap 'rm -rf "$sources"' EXIT
  git archive "$release" | tar -x -C "$sources"
  dotnet publish "$sources/server/DEngine.Server.csproj" -c Release -o "$sources/dist" --nologo -v quiet -p:RunAnalyzers=false >&2
  rm -rf "$target"
  mkdir -p "$(dirname "$target")"
  mv "$sources/dist" "$target"
fi
echo "$target/dengine"
