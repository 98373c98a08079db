#!/usr/bin/env bash
# Builds the packages into artifacts/packages, and checks that each links to its repository and has Source Link. A published package cannot be corrected.
#     .ci/pack-for-release.sh REPOSITORY_URL     the URL must be the clone's remote on GitHub
set -euo pipefail
cd "$(dirname "$0")/.."
url=${1:?Pass the URL of the repository.}
commit=$(git rev-parse HEAD)

fail() { echo "$*" >&2; exit 1; }

dotnet pack --nologo -v quiet -p:RepositoryUrl="$url"
for package in artifacts/packages/*.nupkg; do
  manifest=$(unzip -p "$package" '*.nuspec')
  grep -qF "<projectUrl>$url</projectUrl>" <<<"$manifest" || fail "$package has no project URL."
  grep -F "<repository " <<<"$manifest" | grep -F "url=\"$url\"" | grep -qF "commit=\"$commit\"" || fail "$package does not link to commit $commit of $url."
  unzip -p "${package%.nupkg}.snupkg" '*.pdb' | grep -acF "${url#*://*/}/$commit/" >/dev/null || fail "$package has no Source Link. Check that the clone's remote is $url."
done
