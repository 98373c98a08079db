#!/bin/sh
# Runs instances in the foreground. Without arguments, it builds the example and runs all three. Otherwise it runs the given ones. Ctrl+C stops them.
cd "$(dirname "$0")" || exit
[ $# -gt 0 ] || { dotnet build -c Release --nologo -v quiet -p:RunAnalyzers=false || exit; set -- 1 2 3; }
children=
trap 'trap "" INT TERM HUP; kill $children 2>/dev/null; wait; exit 0' INT TERM HUP
for node in "$@"; do
    dotnet bin/Release/net11.0/replicated-sqlite.dll --urls "http://127.0.0.1:808$node" --config "config/n$node.toml" &
    children="$children $!"
    echo "instance $node is process $!"
done
wait
