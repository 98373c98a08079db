"""python3-etcd3gw at one node (argument: HOST:PORT). The test kills the leader when this prints "ready", and then answers with a line."""
import os
import sys

from etcd3gw.client import Etcd3Client

host, port = sys.argv[1].split(":")
client = Etcd3Client(host, int(port), api_path="/v3/")

assert client.create("app/a", "1")
start = client.get("app/a", metadata=True)[0][1]["mod_revision"]
events, _ = client.watch_prefix("app/", start_revision=start)
lease = client.lease(120)
client.put("app/b", "2", lease=lease)
assert client.replace("app/a", "1", "3")
assert not client.create("app/a", "4")
lock = client.lock("report", ttl=120)
assert lock.acquire()
assert len(client.members()) == 3
old_leader = client.status()["leader"]

print("ready", flush=True)
input()

assert client.status()["leader"] != old_leader
assert lease.refresh() == 120
assert 0 < lease.ttl() <= 120
assert lease.keys() == [b"app/b"]
assert lock.is_acquired()
assert not client.lock("report", ttl=120).acquire()
assert lock.release()
assert [(meta["key"], value) for value, meta in client.get_prefix("app/")] == [(b"app/a", b"3"), (b"app/b", b"2")]
assert lease.revoke()
assert client.delete("app/a")

seen = [next(events) for _ in range(5)]
assert [(event.get("type", "PUT"), event["kv"]["key"], event["kv"].get("value")) for event in seen] == [
    ("PUT", b"app/a", b"1"), ("PUT", b"app/b", b"2"), ("PUT", b"app/a", b"3"),
    ("DELETE", b"app/b", None), ("DELETE", b"app/a", None)], seen
print("done", flush=True)

# The library's thread for the watch would keep the process alive.
os._exit(0)
