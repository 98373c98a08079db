#!/bin/sh
# Runs instance 1, 2 or 3 in the foreground.
case "$1" in [123]) ;; *) echo "Usage: $0 1|2|3" >&2; exit 2 ;; esac
cd "$(dirname "$0")" || exit
exec dotnet bin/Release/net11.0/web-farm.dll --urls "http://127.0.0.1:808$1" \
    --DEngine:Cluster:NodeId "$1" --DEngine:Cluster:ListenAddress "127.0.0.1:908$1" --DEngine:Cluster:DbRootDir "db/$1"
