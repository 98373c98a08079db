#!/bin/sh
# Runs three nodes in the foreground. Ctrl+C or SIGTERM sends one stop signal to each node, and waits until all have stopped.
# If a node exits or is killed, the others keep running. If a node has a configuration error, all nodes are stopped.
dengine=${DENGINE:-../../dist/dengine}
nodes=
greeter=
failed=0

run_node() {
    stopping=
    trap '' INT HUP
    "$dengine" start "CONFIG_PATH=config/n$1" &
    child=$!
    trap 'stopping=1; kill -TERM $child 2>/dev/null' TERM
    wait "$child"
    code=$?
    if [ -n "$stopping" ]; then
        # The signal interrupted `wait`, but the node is still shutting down.
        wait "$child"
        exit 0
    fi
    [ "$code" -eq 2 ] && kill -USR1 $$
    echo "node $1 exited with code $code; to restart it, run 'make start-node$1${TLS:+ TLS=$TLS}${STORAGE:+ STORAGE=$STORAGE}' in another terminal" >&2
}

# Prints a message once every node responds, so that it is the last line of the startup output.
# Exit codes 1 (key not found) and 2 (credentials required) also count as responses.
greet() {
    for node in 1 2 3; do
        address=$(sed -n 's/^listen_address = "\(.*\)".*/\1/p' "config/n$node.toml")
        attempts=0
        until "$dengine" get greeting --endpoints "$address" --wait --timeout 5 >/dev/null 2>&1 || [ $? -le 2 ]; do
            attempts=$((attempts + 1))
            [ "$attempts" -eq 30 ] && return
            sleep 0.5
        done
    done
    scheme=http files=
    [ "$DENGINE__TLS__ENABLE_TLS" = true ] && scheme=https files=" --cacert $DENGINE_CACERT"
    [ "$DENGINE__TLS__ENABLE_MTLS" = true ] && files="$files --cert $DENGINE_CERT --key $DENGINE_KEY"
    echo "the web UI is at $scheme://$address/ui"
    echo "three nodes are up; try: curl$files -X POST $scheme://$address/put -d '{\"key\":\"greeting\",\"value\":\"hello\"}'"
}

stop() {
    trap '' INT TERM HUP USR1
    [ -n "$greeter" ] && kill "$greeter" 2>/dev/null
    [ -n "$nodes" ] && kill -TERM $nodes 2>/dev/null
}

trap stop INT TERM HUP
trap 'failed=2; stop' USR1

for node in 1 2 3; do
    run_node "$node" &
    nodes="$nodes $!"
done
greet &
greeter=$!

# A signal interrupts `wait` with a status above 128.
wait
while [ $? -gt 128 ]; do wait; done
exit "$failed"
