#!/usr/bin/env python3
"""Writes the golden sets of a release with its own program and libraries. Usage: make.py FOLDER/WITH/dengine/AND/LIBRARIES VERSION"""
import base64
import contextlib
import json
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
from pathlib import Path

GOLDEN = Path(__file__).resolve().parent
TREE = GOLDEN.parent.parent
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))

# For each archive: its log, the state of `cluster` and `store`, and the state of `single`.
KINDS = {"wal": ("wal", "memory", "faster"), "faster": ("faster", "faster", "memory"), "paged": ("wal", "paged", "paged")}

# For each archive with an application and its continuous backup: the files that only this kind has.
APPLICATIONS = {"service": ("service-calls.txt",), "shop": ("shop-soon.txt", "archive.key"), "ef-core": ("results.txt",)}


def long(text):
    """A page stores a value of more than 32 bytes apart from its key, and a shorter one beside it."""
    return text.ljust(48, ".")


def value_of(i):
    return long(f"value {i}") if i % 3 else f"value {i}"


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
        self.processes, self.headers = {}, {"Content-Type": "application/json"}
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

    def send(self, node, path, body=None, timeout=20):
        data = None if body is None else json.dumps(body).encode()
        return HTTP.open(urllib.request.Request(f"http://{self.addresses[node]}{path}", data, self.headers), timeout=timeout)

    def ask(self, node, path, body=None, timeout=20):
        with self.send(node, path, body, timeout) as answer:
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
                path, body = "/cas", {"key": key, "expected": value_of(i - 61), "value": f"swapped {i}"}
            elif i % 50 == 3:
                path, body = "/put", {"key": f"bytes/{i}", "value": base64.b64encode(bytes(range(256)) * 2).decode(), "encoding": "base64"}
            else:
                path, body = "/put", {"key": key, "value": value_of(i)}
            until(lambda: self.ask(node, path, body))

    def record(self, name):
        """Stores every key with its value and revision, as the release serves them."""
        page = until(lambda: self.ask(1, "/scan?limit=1000&encoding=base64"))
        assert not page["more"]
        (self.root / f"{name}.tsv").write_text("".join(f"{entry['key']}\t{entry['value']}\t{entry['revision']}\n" for entry in page["entries"]))

    def catch_up(self, node):
        until(lambda: self.ask(node, "/cluster")["applied_index"] >= self.ask(1, "/cluster")["commit_index"])


def describe_store(node, compacted):
    """History, leases, users and roles as the release serves them. StoreDescription.cs makes the same lines."""
    def ask(path, body=None):
        return node.ask(1, path, body)

    def text(encoded):
        return base64.b64decode(encoded).decode()

    def entry_text(entry):
        return f"{entry['key']}={entry['value']} created {entry['create_revision']} changed {entry['revision']} version {entry['version']} lease {entry.get('lease', 0)}"

    last = ask("/put", {"key": "last", "value": "change"})["revision"]
    yield f"history {compacted} {last}"
    for revision in range(compacted, last + 1):
        yield from (f"at {revision} {entry_text(entry)}" for entry in ask(f"/scan?revision={revision}")["entries"])
    with node.send(1, f"/watch?prefix=&from_revision={compacted}") as stream:
        for batch in (json.loads(line[len("data:"):]) for line in stream if line.startswith(b"data:")):
            yield from (f"event {batch['revision']} {event['type']} {event['key']}" for event in batch["events"])
            if batch["events"] and batch["revision"] == last:
                break
    for lease in sorted(int(lease["id"]) for lease in ask("/leases")["leases"]):
        found = ask(f"/lease?id={lease}&keys=true")
        yield f"lease {lease} for {found['granted_ttl_secs']} s: {' '.join(sorted(key['key'] for key in found['keys']))}"
    for user in ask("/v3/auth/user/list", {})["users"]:
        yield f"user {user}: {' '.join(ask('/v3/auth/user/get', {'name': user}).get('roles', []))}"
    for role in ask("/v3/auth/role/list", {})["roles"]:
        for permission in ask("/v3/auth/role/get", {"role": role}).get("perm", []) if role != "root" else []:
            yield f"role {role}: {permission.get('permType', 'READ').lower()} {text(permission['key'])} to {text(permission['range_end'])}"


def write_store(program, root, kind):
    """One node with logins. Each kind of command is both in its snapshot and in the log behind that."""
    log, state, _ = KINDS[kind]
    with Cluster(program, root, "store", 1, log, state, snapshots=True) as node:
        def ask(path, body=None):
            return node.ask(1, path, body)

        def administer(*commands):
            for command in commands:
                assert node.run(*command.split(), *login), command

        def change(name):
            """Returns the revision of its first put."""
            administer(f"role add {name}", f"role grant-permission {name} readwrite {name}/ --prefix", f"role grant-permission {name} read all/ --prefix",
                       f"user add {name}:{name}-password", f"user grant-role {name} {name}", "user add gone:gone-password", "user delete gone")
            kept, revoked = (ask("/lease/grant", {"ttl_secs": 86400})["id"] for _ in range(2))
            first = ask("/put", {"key": "all/counter", "value": f"{name}-1"})["revision"]
            ask("/txn", {"compare": [{"key": "all/counter", "target": "value", "op": "=", "value": f"{name}-1"}], "success": [
                {"put": {"key": "all/counter", "value": f"{name}-2"}}, {"put": {"key": f"{name}/leased", "value": long("kept"), "lease": kept}},
                {"put": {"key": f"{name}/revoked", "value": long("gone"), "lease": revoked}}, {"put": {"key": f"{name}/old/1", "value": "gone"}}]})
            ask("/put", {"key": "all/long", "value": long(name)})
            ask("/lease/keepalive", {"id": kept})
            ask("/lease/revoke", {"id": revoked})
            ask("/delete", {"prefix": f"{name}/old/"})
            return first

        def fill_until_saved():
            filled = ask("/cluster")["applied_index"]
            until(lambda: ask("/put", {"key": "filler", "value": "x"}) and ask("/cluster")["snapshot_index"] > filled)

        # With pages, the first page ends up with a version that is compacted, one that only history needs, and one that is current.
        login = []
        for key, value in (("all/long", "compacted"), ("all/long", "replaced later"), ("all/counter", "compacted"), ("all/unchanged", "current")):
            until(lambda: ask("/put", {"key": key, "value": long(value)}))
        fill_until_saved()
        administer("user add root:root-password", "auth enable")
        login = ["--user", "root:root-password"]
        node.headers["Authorization"] = ask("/login", {"user": "root", "password": "root-password"})["token"]
        compacted = change("early") + 1
        ask("/compact", {"revision": compacted - 1})
        fill_until_saved()

        # From here on all stays in the log. Snapshots stay enabled, because a node without them turns its checkpoint into a whole snapshot.
        node.kill(1)
        config = root / "store-1.toml"
        config.write_text(re.sub(r"(max_log_entries_before_snapshot =) \d+", r"\1 100000", config.read_text()))
        node.start(1)
        until(lambda: ask("/put", {"key": "filler", "value": "restarted"}))
        change("late")
        ask("/compact", {"revision": compacted})
        (root / "store.txt").write_text("".join(f"{line}\n" for line in describe_store(node, compacted)))
        administer("snapshot save store.snap")
        ask("/put", {"key": "expiring", "value": "soon", "ttl_secs": 2})


def write_set(program, root, kind):
    log, state, single_state = KINDS[kind]
    with Cluster(program, root, "single", 1, log, single_state, snapshots=single_state == "paged") as single:
        single.write(0, 80)
        single.record("single")
        single.processes[1].terminate()
        single.processes[1].wait()

    with Cluster(program, root, "cluster", 4, log, state, snapshots=True) as cluster:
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


def compile_writer(release, root, sources):
    """Compiles a program against the release's libraries, outside the tree, and returns the command that runs it."""
    (root / "writer").mkdir()
    for source in sources:
        shutil.copy(source, root / "writer")
    (root / "writer" / "writer.csproj").write_text(f"""<Project Sdk="Microsoft.NET.Sdk.Web">
      <PropertyGroup><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable></PropertyGroup>
      <ItemGroup>
        <Reference Include="{release}/DEngine.*.dll" />
        <PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.0" />
        <PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="11.0.0" />
      </ItemGroup>
    </Project>""")
    subprocess.run(["dotnet", "build", "writer", "-o", "out", "--nologo", "-v", "quiet", "-p:RunAnalyzers=false"], cwd=root, check=True)
    return ["dotnet", "out/writer.dll"]


def run_writer(release, root, kind, *more_sources):
    """Runs the program in the folder of that kind, which ends by killing itself."""
    writer = compile_writer(release, root, [*(GOLDEN / kind).glob("*.cs"), *more_sources])
    assert subprocess.run(writer, cwd=root).returncode == -signal.SIGKILL


def write_databases(release, root):
    """Runs three versions of one application on each directory. Returns the names of the files to keep."""
    writer = compile_writer(release, root, (GOLDEN / "database").glob("*.cs"))
    names = ("checkpointed", "uncheckpointed")
    for name in names:
        for version in (1, 2, 3):
            assert subprocess.run([*writer, name, str(version)], cwd=root).returncode == -signal.SIGKILL

        # SQLite would merge the write-ahead log into the file, so it opens a copy.
        [database] = shutil.copytree(root / name, root / f"{name}-copy").rglob("database.db")
        with contextlib.closing(sqlite3.connect(database)) as connection:
            assert connection.execute("PRAGMA freelist_count").fetchone()[0] > 0, "the database has no free pages"
    return [name + suffix for name in names for suffix in ("", "-archive", ".snap", ".txt")] + ["results.txt"]


def anonymous(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return None if member.name.endswith("LOCK") else member


def pack(root, title, *names):
    with tarfile.open(GOLDEN / f"{title}.tar.gz", "w:gz") as archive:
        for name in names:
            archive.add(root / name, name, filter=anonymous)


def main(folder, version):
    release = Path(folder).resolve()
    for kind, files in APPLICATIONS.items():
        with tempfile.TemporaryDirectory() as work:
            run_writer(release, Path(work), kind)
            pack(Path(work), f"{version}-{kind}", kind, f"{kind}.snap", f"{kind}.txt", "archive", *files)
    with tempfile.TemporaryDirectory() as work:
        run_writer(release, Path(work), "raw", *(TREE / "examples" / "own-io" / name for name in ("Counter.cs", "LocalCluster.cs")))
        pack(Path(work), f"{version}-raw", "raw", "raw.txt")
    with tempfile.TemporaryDirectory() as work:
        pack(Path(work), f"{version}-database", *write_databases(release, Path(work)))
    for kind in KINDS:
        with tempfile.TemporaryDirectory() as work:
            write_set(release / "dengine", Path(work), kind)
            write_store(release / "dengine", Path(work), kind)
            pack(Path(work), f"{version}-{kind}", "single", "single.tsv", "cluster", "cluster.tsv", "backup.snap", "backup.tsv", "restored", "store", "store.snap", "store.txt")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
