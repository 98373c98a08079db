#!/bin/sh
# Runs instance 1, 2 or 3 in the foreground, without Aspire.
case "$1" in [123]) ;; *) echo "Usage: $0 1|2|3" >&2; exit 2 ;; esac
cd "$(dirname "$0")" || exit
export DENGINE__CLUSTER__NODE_ID="$1" DENGINE__CLUSTER__LISTEN_ADDRESS="127.0.0.1:908$1"
export DENGINE__CLUSTER__INITIAL_CLUSTER='[{ id = 1, address = "127.0.0.1:9081" }, { id = 2, address = "127.0.0.1:9082" }, { id = 3, address = "127.0.0.1:9083" }]'
exec dotnet Service/bin/Release/net11.0/Tickets.Service.dll
