"""python3-etcd3 at one node (argument: HOST:PORT). The test kills the leader when this prints "ready", and then answers with a line."""
import sys

import etcd3

host, port = sys.argv[1].split(":")
client = etcd3.client(host, int(port), timeout=60)

start = client.put("app/a", "1").header.revision
events, cancel = client.watch_prefix("app/", start_revision=start)
lease = client.lease(120)
client.put("app/b", "2", lease=lease)
assert client.replace("app/a", "1", "3")
assert not client.put_if_not_exists("app/a", "4")
lock = client.lock("report", ttl=120)
assert lock.acquire()
assert len(list(client.members)) == 3
old_leader = client.status().leader.id

print("ready", flush=True)
input()

assert client.status().leader.id != old_leader
assert lease.refresh()[0].TTL == 120
assert list(lease.keys) == [b"app/b"]
assert lock.is_acquired()
assert lock.release()
assert [(meta.key, value) for value, meta in client.get_prefix("app/")] == [(b"app/a", b"3"), (b"app/b", b"2")]
succeeded, responses = client.transaction(
    compare=[client.transactions.version("app/a") == 2], success=[client.transactions.get("app/a")], failure=[])
assert succeeded and responses[0][0][0] == b"3"
lease.revoke()
assert client.delete("app/a")

seen = [next(events) for _ in range(5)]
cancel()
assert [(type(event).__name__, event.key, event.value) for event in seen] == [
    ("PutEvent", b"app/a", b"1"), ("PutEvent", b"app/b", b"2"), ("PutEvent", b"app/a", b"3"),
    ("DeleteEvent", b"app/b", b""), ("DeleteEvent", b"app/a", b"")], seen

client.compact(seen[-1].mod_revision)
try:
    next(client.watch("app/a", start_revision=start)[0])
    raise AssertionError("a watch began before the compaction")
except etcd3.exceptions.RevisionCompactedError as error:
    assert error.compacted_revision == seen[-1].mod_revision
print("done")
