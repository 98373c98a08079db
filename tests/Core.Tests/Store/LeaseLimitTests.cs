using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class LeaseLimitTests
{
    private readonly StoreDriver _store = new();
    private long _index = 100;

    private LeaseTable Leases => ((IStore)_store.Store).Engine.Leases;

    [Fact]
    public void Keys_with_a_TTL_do_not_count_against_the_lease_limit_from_level_0_3_on()
    {
        Fill(StoreLimits.LeasesMax, isImplicit: true);
        Assert.Equal([StoreStatus.TooManyLeases, StoreStatus.Ok], [Grant(FeatureLevel.Second), Grant(FeatureLevel.Third)]);
    }

    [Fact]
    public void Granted_leases_are_limited_and_revoking_one_frees_capacity()
    {
        Fill(StoreLimits.LeasesMax - 1, isImplicit: false);
        Assert.Equal(StoreStatus.Ok, Apply(new StoreCommand.Renew([1]), FeatureLevel.Third));
        Assert.Equal([StoreStatus.Ok, StoreStatus.TooManyLeases], [Grant(FeatureLevel.Third), Grant(FeatureLevel.Third)]);
        Assert.Equal(StoreStatus.Ok, Apply(new StoreCommand.Revoke(1), FeatureLevel.Third));
        Assert.Equal(StoreStatus.Ok, Grant(FeatureLevel.Third));
    }

    [Fact]
    public void A_store_from_a_snapshot_counts_the_same_leases()
    {
        _store.Apply(new StoreCommand.Grant(1, 10_000));
        _store.Do(Txn.Put("cached", "v", new PutOptions { TimeToLive = TimeSpan.FromHours(1) }));
        _store.Reload();
        Assert.Equal((2, 1), (Leases.Count, Leases.GrantedCount));
    }

    private void Fill(int count, bool isImplicit)
    {
        for (int id = 1; id <= count; id++) Leases.Set(new LeaseRecord(id, 3_600_000, 3_600_000, isImplicit));
    }

    private StoreStatus Grant(FeatureLevel level) => Apply(new StoreCommand.Grant(0, 10_000), level);

    private StoreStatus Apply(StoreCommand command, FeatureLevel level)
    {
        var reply = new ArrayBufferWriter<byte>();
        _store.Store.Apply(new ApplyContext(++_index, 1, TimeSpan.Zero) { Level = level }, command.Encode().Span, reply);
        return StoreReply.TryRead(reply.WrittenSpan.ToArray())!.Status;
    }
}
