#!/usr/bin/env bash
# Runs what the Dockerfile runs, without a container engine: three nodes with mutual TLS, each as its user, in a read-only root that has only dist/dengine
# and the C and TLS libraries. Needs Linux and bubblewrap.
set -euo pipefail
cd "$(dirname "$0")/.."
make --no-print-directory server NATIVE=yes
work=$(mktemp -d)
trap '{ kill $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT

fail() { cat "$work"/*.out >&2 || true; echo "bare root: $*" >&2; exit 1; }

# Prints the arguments of the last such instruction in the Dockerfile, without JSON list punctuation.
instruction() { sed -n "s/^$1 //p" examples/deployment/Dockerfile | tail -n 1 | tr -d '[]",'; }

user=$(instruction USER) directory=$(instruction WORKDIR) program=$(instruction ENTRYPOINT) health=$(instruction 'HEALTHCHECK.* CMD')
root=$work/root
mkdir -p "$root"/{proc,dev,etc/dengine,etc/dengine-tls} "$root$directory"
install -D dist/dengine "$root$program"
for library in $(ldd dist/dengine | grep -o '/[^ ]*') $(PATH=$PATH:/sbin ldconfig -p | grep -E 'lib(ssl|crypto)\.so\.3 ' | grep -o '/.*'); do
  install -D "$library" "$root$library"
done

is_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
ports=()
for ((port = 19181; ${#ports[@]} < 6; port++)); do is_taken "$port" || ports+=("$port"); done
sed "s/node1:9081/127.0.0.1:${ports[0]}/; s/node2:9081/127.0.0.1:${ports[1]}/; s/node3:9081/127.0.0.1:${ports[2]}/" examples/deployment/dengine.toml \
  >"$root/etc/dengine/dengine.toml"
dist/dengine certs init "$root/etc/dengine-tls" >/dev/null

# Replaces the shell with a command in a node's container: enter NODE COMMAND ...
enter() {
  local node=$1
  shift
  mkdir -p "$work/$node"
  exec env -i $(instruction ENV) DENGINE__CLUSTER__NODE_ID="$node" DENGINE__CLUSTER__LISTEN_ADDRESS="127.0.0.1:${ports[node - 1]}" \
    DENGINE__MONITORING__PROMETHEUS_PORT="${ports[node + 2]}" DENGINE_ENDPOINTS="127.0.0.1:${ports[node - 1]}" \
    DENGINE_CACERT=/etc/dengine-tls/ca.pem DENGINE_CERT=/etc/dengine-tls/client.pem DENGINE_KEY=/etc/dengine-tls/client-key.pem \
    "$(command -v bwrap)" --ro-bind "$root" / --proc /proc --dev /dev --bind "$work/$node" "$directory" --chdir "$directory" \
    --unshare-user --uid "${user%:*}" --gid "${user#*:}" --die-with-parent --info-fd 3 "$@" 3>>"$work/$node.info"
}

inside() { (enter "$@"); }

start() {
  rm -f "$work/$1.info"
  enter "$1" "$program" $(instruction CMD) >>"$work/$1.out" 2>&1 &
  sandboxes[$1]=$!
}

until_healthy() {
  for _ in $(seq 300); do
    [ -s "$work/$1.info" ] && inside "$1" ${health/8081/${ports[$1 + 2]}} >/dev/null 2>&1 && return
    sleep 0.2
  done
  fail "the health check of node $1 did not pass"
}

sandboxes=()
for node in 1 2 3; do start "$node"; done
for node in 1 2 3; do until_healthy "$node"; done
inside 1 dengine put greeting hello >/dev/null || fail "a put failed"
[ "$(inside 2 dengine get greeting)" = hello ] || fail "node 2 does not have the value that was put at node 1"
tls=(--cacert "$root/etc/dengine-tls/ca.pem" --cert "$root/etc/dengine-tls/client.pem" --key "$root/etc/dengine-tls/client-key.pem")
curl -sf -m 10 "${tls[@]}" "https://127.0.0.1:${ports[0]}/put" -d '{"key":"by-curl","value":"too"}' >/dev/null || fail "a put by curl failed"
curl -sf -m 10 "${tls[@]}" "https://127.0.0.1:${ports[2]}/ui" | grep -qi '<html' || fail "there is no live page"
inside 3 dengine snapshot save backup.snap >/dev/null || fail "a backup failed"

kill -TERM "$(grep -m 1 -oP '"child-pid": \K[0-9]+' "$work/3.info")"
wait "${sandboxes[3]}" || fail "node 3 did not stop cleanly"
start 3
until_healthy 3
[ "$(inside 3 dengine get by-curl)" = too ] || fail "node 3 lost a key during its restart"
echo "bare root: ok, with $(cd "$root" && find . -type f -not -path './etc/*' -printf '%f ')"
