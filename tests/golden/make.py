#!/usr/bin/env python3
"""Writes the golden set of a release with that release's own program. Usage: make.py PATH/TO/dengine RELEASE"""
import base64
import json
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
from pathlib import Path

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def until(condition):
    """Returns the first true result; a refused request counts as false."""
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except OSError:
            pass
        time.sleep(0.05)
    raise TimeoutError("the cluster did not get there in two minutes")


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Cluster:
    """Nodes on loopback in root/name/<id>. Node 4 is a learner. Each node saves its snapshots at other indexes."""

    def __init__(self, program, root, name, size, log, state, snapshots):
        self.program, self.root, self.name = program, root, name
        self.addresses = {node: f"127.0.0.1:{free_port()}" for node in range(1, size + 1)}
        self.processes = {}
        members = ", ".join(
            f'{{ id = {node}, address = "{address}", role = {3 if node == 4 else 0}, status = {1 if node == 4 else 2} }}'
            for node, address in self.addresses.items())
        for node, address in self.addresses.items():
            (root / f"{name}-{node}.toml").write_text(
                f'[cluster]\nnode_id = {node}\nlisten_address = "{address}"\ninitial_cluster = [{members}]\ndb_root_dir = "{name}"\n'
                f'[raft.snapshot]\nenable = {str(snapshots).lower()}\nmax_log_entries_before_snapshot = {30 + 7 * node}\nretained_log_entries = 5\n'
                f'[storage]\nlog = "{log}"\nstate_machine = "{state}"\n')

    def __enter__(self):
        for node in self.addresses:
            self.start(node)
        return self

    def __exit__(self, *_):
        for node in list(self.processes):
            self.kill(node)

    def start(self, node):
        self.processes[node] = subprocess.Popen(
            [self.program, "start", "--config", f"{self.name}-{node}.toml"], cwd=self.root, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def kill(self, node):
        self.processes[node].kill()
        self.processes.pop(node).wait()

    def ask(self, node, path, body=None, timeout=20):
        request = urllib.request.Request(f"http://{self.addresses[node]}{path}", body and json.dumps(body).encode(), {"Content-Type": "application/json"})
        with HTTP.open(request, timeout=timeout) as answer:
            return json.load(answer)

    def run(self, *arguments):
        """Whether a command of the program succeeds against the running nodes."""
        endpoints = ",".join(self.addresses[node] for node in self.processes)
        return subprocess.run([self.program, *arguments, "--endpoints", endpoints], cwd=self.root).returncode == 0

    def write(self, first, count):
        """Puts, overwrites, deletes and swaps, through nodes 1 and 2 in turn, so that several sessions are in the log."""
        for i in range(first, first + count):
            node, key = 1 + i % min(2, len(self.addresses)), f"key/{i % 61:02}"
            if i % 11 == 10:
                path, body = "/delete", {"key": key}
            elif i % 7 == 6:
                path, body = "/cas", {"key": key, "expected": f"value {i - 61}", "value": f"swapped {i}"}
            elif i % 50 == 3:
                path, body = "/put", {"key": f"bytes/{i}", "value": base64.b64encode(bytes(range(256)) * 2).decode(), "encoding": "base64"}
            else:
                path, body = "/put", {"key": key, "value": f"value {i}"}
            until(lambda: self.ask(node, path, body))

    def record(self, name):
        """Stores every key with its value and revision, as the release serves them."""
        page = until(lambda: self.ask(1, "/scan?limit=1000&encoding=base64"))
        assert not page["more"]
        (self.root / f"{name}.tsv").write_text("".join(f"{entry['key']}\t{entry['value']}\t{entry['revision']}\n" for entry in page["entries"]))

    def catch_up(self, node):
        until(lambda: self.ask(node, "/cluster")["applied_index"] >= self.ask(1, "/cluster")["commit_index"])


def write_set(program, root, log):
    with Cluster(program, root, "single", 1, log, "faster" if log == "wal" else "memory", snapshots=False) as single:
        single.write(0, 80)
        single.record("single")
        single.processes[1].terminate()
        single.processes[1].wait()

    with Cluster(program, root, "cluster", 4, log, "memory" if log == "wal" else "faster", snapshots=True) as cluster:
        cluster.write(0, 90)
        cluster.record("backup")
        assert cluster.run("snapshot", "save", "backup.snap")
        cluster.kill(3)
        shutil.rmtree(root / "cluster" / "3")
        cluster.start(3)
        until(lambda: cluster.run("replace", "3"))
        cluster.write(90, 120)
        cluster.catch_up(3)
        cluster.kill(3)
        cluster.write(210, 120)
        cluster.record("cluster")
        cluster.catch_up(2)
        cluster.catch_up(4)
        leader = until(lambda: next((node for node in (1, 2) if cluster.ask(node, "/cluster")["role"].lower() == "leader"), None))
        cluster.kill(3 - leader)
        try:
            cluster.ask(leader, "/put", {"key": "unacknowledged", "value": "in the log of a minority"}, timeout=0.5)
        except OSError:
            pass

    subprocess.run([program, "snapshot", "restore", "backup.snap", "--data-dir", "restored/1"], cwd=root, check=True)


def anonymous(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return None if member.name.endswith("LOCK") else member


def main(program, release):
    for log in ("wal", "faster"):
        with tempfile.TemporaryDirectory() as work:
            write_set(str(Path(program).resolve()), Path(work), log)
            with tarfile.open(Path(__file__).parent / f"{release}-{log}.tar.gz", "w:gz") as archive:
                for name in ("single", "single.tsv", "cluster", "cluster.tsv", "backup.snap", "backup.tsv", "restored"):
                    archive.add(Path(work) / name, name, filter=anonymous)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
