using System.Runtime.InteropServices;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class ValueMemoryTests
{
    [Fact]
    public async Task A_stored_value_keeps_neither_the_callers_array_nor_the_rest_of_its_entry()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        IKeyValueClient store = (await cluster.LeaderAsync()).Client;
        string large = new('x', 10_000);
        byte[] given = [.. "small"u8];
        await Task.WhenAll(store.PutAsync("put"u8.ToArray(), given).AsTask(), store.PutAsync("swapped", large).AsTask());
        Array.Clear(given);
        await store.CompareAndSwapAsync("swapped", large, "small");
        await store.CommitAsync(Txn.If().Then(Txn.Put("other", large), Txn.Put("in txn", "small")));

        foreach (EmbeddedEngine engine in cluster.Running)
        {
            foreach (string key in (string[])["put", "swapped", "in txn"])
            {
                KeyValueEntry entry = (await engine.Client.GetAsync(key))!.Value;
                Assert.Equal((key, "small"), (entry.KeyText, entry.ValueText));
                Assert.True(MemoryMarshal.TryGetArray(entry.Value, out ArraySegment<byte> kept) && kept.Array!.Length < 100);
            }
        }
    }
}
