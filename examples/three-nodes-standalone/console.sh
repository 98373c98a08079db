#!/bin/sh
# Shows loop lag, queues, thread pool and garbage collection of the three nodes, from their /metrics (docs/operating/monitoring.md).
# Starts the nodes unless one is already running. Ctrl+C stops only the nodes that this script started.
command -v curl >/dev/null || { echo "The console needs curl." >&2; exit 2; }
cluster=

fetch() {
    for node in 1 2 3; do
        curl -sf -m 1 --noproxy '*' "http://127.0.0.1:808$node/metrics" | sed -n "s/^\([a-z_]*\)\({.*}\)\{0,1\} /$node \1 /p"
    done
}

# Reads lines of node, metric and value: two samples, with a line "next" between them.
show() {
    awk '
        function now(name) { return value[1, node, name] }
        function change(name) { return (0, node, name) in value && now(name) > value[0, node, name] ? now(name) - value[0, node, name] : 0 }
        function mean_ms(sum, count) { return change(count) ? 1000 * change(sum) / change(count) : 0 }
        $1 == "next" { sample = 1; next }
        { value[sample + 0, $1, $2] = $3 + 0 }
        END {
            print "                          loop   fsync   waiting in the node     thread pool    heap  allocated  GC pause"
            print "node role      applied  lag ms      ms   inbox writes  reads   threads queue     MiB        MiB        ms"
            for (node = 1; node <= 3; node++) {
                if (!((1, node, "dengine_term") in value)) { printf "%4d is not responding\n", node; continue }
                printf "%4d %-8s %8d %7.2f %7.2f %7d %6d %6d %9d %5d %7.1f %10.1f %9.1f\n", node, now("dengine_is_leader") ? "leader" : "follower",
                    change("dengine_applied_index"), mean_ms("dengine_loop_lag_seconds_total", "dengine_loop_batches_total"),
                    mean_ms("dengine_disk_sync_seconds_sum", "dengine_disk_sync_seconds_count"),
                    now("dengine_loop_inbox_length"), now("dengine_pending_writes"), now("dengine_pending_reads"),
                    now("dotnet_threadpool_threads"), now("dotnet_threadpool_queue_length"), now("dotnet_gc_heap_bytes") / 1048576,
                    change("dotnet_gc_allocated_bytes_total") / 1048576, 1000 * change("dotnet_gc_pause_seconds_total")
            }
        }'
}

trap 'trap "" INT TERM HUP; [ -n "$cluster" ] && kill "$cluster" 2>/dev/null; wait; exit 0' INT TERM HUP
before=$(fetch)
if [ -z "$before" ]; then
    "$(dirname "$0")/cluster.sh" >/dev/null &
    cluster=$!
fi

while sleep 1; [ -z "$cluster" ] || kill -0 "$cluster" 2>/dev/null; do
    latest=$(fetch)
    [ -t 1 ] && [ -n "$latest" ] && printf '\033[H\033[J'
    printf '%s\nnext\n%s\n' "$before" "$latest" | show
    before=$latest
done
wait "$cluster"
