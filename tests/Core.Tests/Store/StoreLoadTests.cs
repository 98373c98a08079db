using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Tests.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>Tests a leader whose store has more work than one entry or one pass can do.</summary>
[Trait("Size", "Medium")]
public sealed class StoreLoadTests
{
    private LoneNode _world;
    private Node _node;
    private TimeSpan _now = TimeSpan.FromSeconds(10);

    public StoreLoadTests() => Start(new StoreBounds { HistoryRevisionsMax = 1, HistoryAgeMin = TimeSpan.Zero });

    [Fact]
    public void Expiry_keeps_up_with_writers_that_add_more_leases_in_a_round_trip_than_one_entry_expires()
    {
        const int PerRound = 10 * 128;
        var brief = new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(100) };
        for (int round = 0; round < 40; round++)
        {
            foreach (int[] keys in Enumerable.Range(round * PerRound, PerRound).Chunk(128)) Submit(Do(keys.Select(key => Put($"{key}", "", brief))));
            RoundTrip();
        }

        // A round trip takes a quarter of a second here.
        Assert.InRange(_node.Store!.Leases.Count, 1, 12 * PerRound);
    }

    [Fact]
    public void A_burst_of_leases_expires_with_pauses_for_other_writes()
    {
        Start(new StoreBounds());
        var brief = new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(100) };
        foreach (int[] keys in Enumerable.Range(0, 1_000).Chunk(100)) Submit(Do(keys.Select(key => Put($"{key}", "", brief))));
        while (_node.Store!.Leases.Count is 0 or 1_000) RoundTrip();
        int left = _node.Store.Leases.Count;
        for (int i = 0; i < 20; i++) RoundTrip(milliseconds: 0);
        Assert.InRange(_node.Store.Leases.Count, left - 100, left);
        for (int i = 0; i < 20; i++) RoundTrip(milliseconds: 3);
        Assert.Equal(0, _node.Store.Leases.Count);
    }

    [Fact]
    public void Compaction_keeps_up_with_writers_that_add_more_in_a_round_trip_than_one_entry_drops()
    {
        const int Transactions = 300;
        Txn puts = Do(Enumerable.Range(0, 128).Select(key => Put($"{key}", "")));
        for (int round = 0; round < 14; round++)
        {
            for (int i = 0; i < Transactions; i++) Submit(puts);
            RoundTrip();
        }

        Assert.InRange(_node.Store!.Keys.Changes.Count, 1, 5 * Transactions * 128);
    }

    [Fact]
    public void With_an_interval_the_revision_limit_is_enforced_only_once_per_interval_and_drops_no_extra_revision()
    {
        Start(new StoreBounds { HistoryRevisionsMax = 64, HistoryRevisionsInterval = TimeSpan.FromMinutes(5) });
        for (int interval = 0; interval < 2; interval++)
        {
            long before = _node.Store!.Keys.HistoryRevisions;
            for (int i = 0; i < 100; i++) Submit(Do(Put("key", "")));
            for (int i = 0; i < 29; i++) RoundTrip(milliseconds: 10_000);
            Assert.Equal(before + 100, _node.Store.Keys.HistoryRevisions);
            RoundTrip(milliseconds: 10_000);
            for (int i = 0; i < 4; i++) RoundTrip();
            Assert.Equal(64, _node.Store.Keys.HistoryRevisions);
        }
    }

    [Fact]
    public void A_pass_ends_between_transactions_that_walk_many_keys()
    {
        for (int i = 0; i < 200; i++) Submit(Do(Enumerable.Range(128 * i, 128).Select(key => Put($"{key}", ""))));
        RoundTrip();
        long before = _node.AppliedIndex;
        for (int i = 0; i < 50; i++) Submit(If(Version(KeyRange.All).Is(1)).Then(Delete("none")));
        _node.Pump(_now);
        _world.Persist(_node, _now);
        _node.Pump(_now);
        Assert.InRange(_node.AppliedIndex - before, 1, 5);
    }

    [MemberNotNull(nameof(_world), nameof(_node))]
    private void Start(StoreBounds bounds)
    {
        var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter)], level: FeatureLevel.Second);
        _world = new LoneNode();
        _node = _world.Start(1, start => start with { Membership = members, Options = new NodeOptions { Store = bounds } });
        for (int i = 0; i < 4; i++) RoundTrip();
    }

    private void Submit(Txn transaction) => _node.SubmitCommand(0, EntryKind.Command, new StoreCommand.Transact(transaction).Encode().Fill(0, 0, 0), _now);

    private void RoundTrip(int milliseconds = 250)
    {
        _node.Tick(_now += TimeSpan.FromMilliseconds(milliseconds));
        _node.Pump(_now);
        _world.Persist(_node, _now);
        do _node.Pump(_now);
        while (_node.AppliedIndex < _node.Raft.CommitIndex);
    }
}
