// Each line with a comment must get that warning, and no other line may get one. See test-packages.sh.
using DEngine;

IKeyValueClient store = null!;
(byte[] bytes, string name, KeyValueEntry? old, CancellationToken token) = ([], "", null, default);
var folder = $"{name}/";

store.ScanAllAsync("a/"); // DENGINE001
store.ScanAllAsync(name, token); // DENGINE001
await store.GetRangeAsync(bytes); // DENGINE001
await store.DeleteRangeAsync("a"); // DENGINE001
await store.DeleteAllAsync(name); // DENGINE001
store.WatchAsync(folder); // DENGINE001
await store.CommitAsync(Txn.Do([Txn.Delete(name + "/")])); // DENGINE001
await store.Auth.GrantPermissionAsync("role", "a/", KeyAccess.Read); // DENGINE001
await store.CompareAndSwapAsync(bytes, old is null ? null : old.Value.Value, bytes); // DENGINE002
await store.CompareAndSwapAsync("a", old is { } entry ? entry.Value : null, bytes); // DENGINE002
var expected = old switch { { } some => some.Value, _ => null }; // DENGINE002
await store.CompareAndSwapAsync(bytes, expected, bytes);
await store.PutJsonAsync("a", await store.GetJsonAsync<Uri>("a")); // DENGINE003
Txn.PutJson("a", Task.FromResult(1)); // DENGINE003

store.ScanAllAsync(KeyRange.Prefix("a/"), new() { Limit = 1 });
await store.DeleteRangeAsync(KeyRange.Key("a/"));
store.WatchAsync("a/b", token);
await store.CommitAsync(Txn.If([Txn.Absent(name)]).Then([Txn.Delete("a")]));
await store.CompareAndSwapAsync(bytes, old?.Value, bytes);
await store.CompareAndSwapAsync(bytes, old is null ? null : bytes, bytes);
await store.CompareAndSwapAsync("a", old is null ? null : name, "b");
await store.GetManyAsync(["a", "b"]);
await store.PutAsync("a", "b", default);
await store.PutAsync("a", "b", new() { Lease = 7 });
await store.TryLockAsync("a", new() { TimeToLive = TimeSpan.MaxValue }, token);
