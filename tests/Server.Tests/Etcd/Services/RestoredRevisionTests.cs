using DEngine.Etcd.Rpc;
using DEngine.Etcd.Rpc.Elections;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using CompareResult = DEngine.Etcd.Rpc.Compare.Types.CompareResult;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<DEngine.Etcd.Rpc.WatchRequest, DEngine.Etcd.Rpc.WatchResponse>;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>Clients of the etcd API use revisions as fencing tokens and to resume watches, so a restored cluster must never repeat one (Y8).</summary>
public sealed class RestoredRevisionTests : IAsyncLifetime
{
    private const string CompactedText = "etcdserver: mvcc: required revision has been compacted";

    private RealCluster _cluster = null!;
    private GrpcChannel _channel = null!;

    /// <summary>The revision of a write that is in the backup, and that of a write after it.</summary>
    private long _kept, _lost;

    private KV.KVClient Keys => new(_channel);

    private string Backup => _cluster.DataOf(1) + ".snap";

    public async Task InitializeAsync()
    {
        _cluster = await RealCluster.StartAsync(1);
        _channel = TestedCluster.OpenChannel(_cluster.Addresses[0]);
        _kept = await PutAsync("kept");
        Assert.Equal(0, (await _cluster.Run("snapshot", "save", Backup)).ExitCode);
        for (int i = 0; i < 20; i++) _lost = await PutAsync("lost");
        await RestoreAsync();
    }

    public Task DisposeAsync()
    {
        _channel.Dispose();
        _cluster.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Revisions_increase_after_each_restore_and_recovery_and_keys_keep_theirs()
    {
        long first = await PutAsync("new");
        Assert.True(first > _lost);
        await RestoreAsync();
        long second = await PutAsync("new");
        Assert.True(second > first);

        await _cluster[1].KillAsync();
        Assert.Equal(0, (await Session.Run("recover", "--config", _cluster.Configure(1), "--yes")).ExitCode);
        await StartAsync();
        long third = await PutAsync("third");
        Assert.True(third > second + 1000);
        Assert.Equal([_kept, second, third], [await RevisionOfAsync("kept"), await RevisionOfAsync("new"), await RevisionOfAsync("third")]);
        Assert.Equal(second, (await Keys.RangeAsync(new() { Key = Utf8("new"), Revision = second })).Kvs.Single().ModRevision);
    }

    [Fact]
    public async Task A_lost_revision_is_compacted_and_every_other_one_works_in_requests()
    {
        long start = (await Keys.RangeAsync(new() { Key = Utf8("kept") })).Header.Revision;
        Assert.True(start > _lost);
        Assert.Single((await Keys.RangeAsync(new() { Key = Utf8("kept"), Revision = start })).Kvs);
        await AssertRejectedAsync(StatusCode.OutOfRange, CompactedText, async () => await Keys.RangeAsync(new() { Key = Utf8("kept"), Revision = _lost }));

        // The log passes the index of the lost write, so a key has that index as its revision in the store.
        Dictionary<string, long> added = [];
        for (int i = 0; i < 30; i++) added[$"new/{i}"] = await PutAsync($"new/{i}", valueBytes: 100_000);
        foreach ((string key, long revision) in added)
        {
            Assert.True(await HoldsAsync(key, CompareResult.Equal, revision) && await HoldsAsync(key, CompareResult.Greater, _lost));
            Assert.False(await HoldsAsync(key, CompareResult.Equal, _lost) || await HoldsAsync(key, CompareResult.Less, revision));
        }

        Assert.True(await HoldsAsync("kept", CompareResult.Equal, _kept) && await HoldsAsync("kept", CompareResult.Less, _lost));
        RangeRequest later = Prefix("new/");
        later.MinCreateRevision = added["new/5"];
        Assert.Equal(added.Values.Skip(5), (await Keys.RangeAsync(later)).Kvs.Select(static entry => entry.CreateRevision).Order());

        var elections = new Election.ElectionClient(_channel);
        long lease = (await new Lease.LeaseClient(_channel).LeaseGrantAsync(new() { TTL = 600 })).ID;
        LeaderKey leader = (await elections.CampaignAsync(new() { Name = Utf8("election"), Lease = lease })).Leader;
        Assert.True(leader.Rev > added["new/29"]);
        await elections.ProclaimAsync(new() { Leader = leader, Value = Utf8("value") });

        await Keys.CompactAsync(new() { Revision = leader.Rev });
        using WatchCall compacted = await WatchAsync(start);
        Assert.Equal(leader.Rev, (await NextAsync(compacted.ResponseStream)).CompactRevision);
    }

    [Fact]
    public async Task A_watch_that_has_seen_a_lost_write_is_told_to_read_again_and_any_other_resumes()
    {
        using WatchCall stale = await WatchAsync(_lost + 1);
        WatchResponse end = await NextAsync(stale.ResponseStream);
        Assert.True(end.Canceled && end.CompactRevision > _lost);

        using WatchCall current = await WatchAsync(end.CompactRevision + 1);
        await current.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new() });
        Assert.Equal(end.CompactRevision, (await NextAsync(current.ResponseStream)).Header.Revision);
        long[] revisions = [await PutAsync("kept"), await PutAsync("kept", valueBytes: 5000)];
        foreach ((long previous, long revision) in revisions.Prepend(_kept).Zip(revisions))
        {
            WatchResponse response = await NextAsync(current.ResponseStream);
            Event change = Assert.Single(response.Events);
            Assert.Equal(
                (revision, revision, _kept, previous), (response.Header.Revision, change.Kv.ModRevision, change.Kv.CreateRevision, change.PrevKv.ModRevision));
        }

        using WatchCall resumed = await WatchAsync(_kept + 1);
        Assert.Equal(revisions, (await NextAsync(resumed.ResponseStream)).Events.Select(static change => change.Kv.ModRevision));
    }

    private async Task RestoreAsync()
    {
        await _cluster[1].KillAsync();
        Directory.Delete(_cluster.DataOf(1), recursive: true);
        Assert.Equal(0, (await Session.Run("snapshot", "restore", Backup, "--data-dir", _cluster.DataOf(1))).ExitCode);
        await StartAsync();
    }

    private async Task StartAsync()
    {
        _cluster.Start(1);
        await _cluster.LeaderAsync();
        _channel.Dispose();
        _channel = TestedCluster.OpenChannel(_cluster.Addresses[0]);
    }

    private async Task<long> PutAsync(string key, int valueBytes = 1) =>
        (await Keys.PutAsync(new PutRequest { Key = Utf8(key), Value = Utf8(new string('v', valueBytes)) }, deadline: Deadline)).Header.Revision;

    private async Task<long> RevisionOfAsync(string key) => (await Keys.RangeAsync(new() { Key = Utf8(key) })).Kvs.Single().ModRevision;

    private async Task<bool> HoldsAsync(string key, CompareResult result, long revision)
    {
        Compare compare = new() { Key = Utf8(key), Target = Compare.Types.CompareTarget.Mod, Result = result, ModRevision = revision };
        return (await Keys.TxnAsync(new TxnRequest { Compare = { compare } })).Succeeded;
    }

    private async Task<WatchCall> WatchAsync(long start)
    {
        WatchCall stream = new Watch.WatchClient(_channel).Watch(deadline: Deadline);
        await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Utf8("kept"), StartRevision = start, PrevKv = true } });
        Assert.True((await NextAsync(stream.ResponseStream)).Created);
        return stream;
    }
}
