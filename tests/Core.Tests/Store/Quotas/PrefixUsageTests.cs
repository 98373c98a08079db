using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class PrefixUsageTests
{
    [Fact]
    public void Nested_prefixes_that_are_counted_incrementally_during_writes_get_exact_usage()
    {
        var random = new DeterministicRandom(7);
        var store = new StoreDriver();
        Dictionary<string, int> model = [];
        for (int step = 0; step < 3000; step++)
        {
            QuotaTracker quotas = ((IStore)store.Store).Engine.Quotas;
            (string key, int length) = (Text(1, 4), (int)random.Next(9));
            if (random.Chance(0.05)) quotas.Change(new Quota(QuotaKind.Prefix, Text(0, 3)) { Keys = random.Chance(0.6) ? 1 : null });
            else if (random.Chance(0.3) && model.Remove(key)) store.Do(Txn.Delete(key));
            else store.Do(Txn.Put(key, new string('v', model[key] = length)));
            if (step % 500 == 499) Reload(store);
            else quotas.CountMore(keysMax: 3);

            foreach ((Quota quota, PrefixUsage use) in ((IStore)store.Store).Engine.Quotas.Table.Prefixes.Where(prefix => prefix.Use.IsCounted))
            {
                string[] keys = [.. model.Keys.Where(known => known.StartsWith(quota.Name, StringComparison.Ordinal))];
                Assert.Equal((keys.Length, keys.Sum(known => Encoding.UTF8.GetByteCount(known) + model[known])), (use.Keys, use.Bytes));
            }
        }

        string Text(int min, int max) => string.Concat(Enumerable.Range(0, (int)random.Between(min, max)).Select(_ => "abé"[(int)random.Next(3)]));
    }

    [Fact]
    public void Quotas_and_owners_are_in_the_digest()
    {
        var engine = new StoreEngine(NodeFill.Default, MemoryValues.Instance);
        HashSet<ulong> digests = [];
        foreach (string name in (string[])["a", "b"])
        {
            engine.Leases.Set(new LeaseRecord(1, 1000, 1000, IsImplicit: false) { Owner = name });
            Assert.True(digests.Add(engine.Digest));
            engine.Quotas.Change(new Quota(QuotaKind.User, "a") { Leases = digests.Count });
            Assert.True(digests.Add(engine.Digest));
        }
    }

    private static void Reload(StoreDriver store)
    {
        store.AdvanceTime(0);
        (ulong digest, Quota[] quotas) = (store.Store.StateDigest, [.. store.Root.Quotas.All]);
        store.Reload();
        Assert.Equal(digest, store.Store.StateDigest);
        Assert.Equal(quotas, store.Root.Quotas.All);
        Assert.All(store.Root.Quotas.Prefixes, prefix => Assert.True(prefix.Use.IsCounted));
    }
}
