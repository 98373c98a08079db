#!/usr/bin/env bash
# Rejects a tag that does not match this tree's version in the packages, the chart and the changelog. Prints the version.
#     .ci/check-tag.sh vVERSION
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -eq 1 ] || { echo "Pass one tag: .ci/check-tag.sh vVERSION" >&2; exit 2; }
tag=$1
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
chart=examples/deployment/chart

refuse() { echo "The tag $tag cannot be published: $1. Delete the tag, and follow \"Make a release\" in docs/internals/contributing.md." >&2; exit 1; }

# has_line FILE LINE
has_line() { grep -qxF "$2" "$1" || refuse "$1 lacks the line \"$2\""; }

[ "$tag" = "v$version" ] || refuse "Directory.Build.props has the version $version, whose tag is v$version"
has_line "$chart/Chart.yaml" "version: $version"
has_line "$chart/Chart.yaml" "appVersion: $version"
has_line "$chart/values.yaml" "image: dengine:$version"
has_line CHANGELOG.md "## $version"
! grep -q '^Not released yet' CHANGELOG.md || refuse "CHANGELOG.md still says \"Not released yet\""
echo "$version"
