#!/bin/sh
# Runs three instances of the program $1 in the foreground. Ctrl+C or SIGTERM stops all of them. If one instance exits, the others keep running.
children=

greet() {
    for node in 1 2 3; do
        until curl -sf -m 2 --noproxy '*' "http://127.0.0.1:1000$node/readyz" >/dev/null 2>&1; do sleep 0.5; done
    done
    echo "three nodes are up; try: curl http://127.0.0.1:8081/kv -H 'Content-Type: application/json' -d '{\"key\":\"username\",\"value\":\"alice\"}'"
}

greet &
greeter=$!
trap 'kill $greeter 2>/dev/null' EXIT
trap 'trap "" INT TERM HUP; kill $greeter $children 2>/dev/null; wait; exit 0' INT TERM HUP
for node in 1 2 3; do
    "$1" --port "808$node" --health-port "1000$node" --config-path "config/n$node" &
    children="$children $!"
done
for child in $children; do wait "$child"; done
