using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Situations;

/// <summary>Watches on real processes, in situations where users of other systems have lost events or received wrong ones.</summary>
[Trait("Size", "Long")]
[Collection(nameof(Flood))]
public sealed class WatchSituationTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_watch_from_a_future_revision_delivers_nothing_older_when_its_follower_receives_a_snapshot()
    {
        const int Missed = 1200;
        using RealCluster cluster = await RealCluster.StartAsync(3, StoreCluster.ShortLog, "env", "LOG_LEVEL=info");
        int leader = await cluster.LeaderAsync(), follower = StoreCluster.OthersThan(leader)[0];
        await using DEngineClient writer = cluster.ClientOf(leader);

        // The client keeps its connection while the follower is frozen, so the watches stay open in the node while it installs the snapshot.
        await using DEngineClient client = new(cluster.OptionsOf(follower) with { SilenceTimeout = RealCluster.WaitLimit });
        long start = await writer.PutAsync("watched/old", "value"), inside = start + (Missed / 3), beyond = start + Missed + 500;
        await using RunningWatch fromInside = new(client, "watched/", new() { FromRevision = inside, WithProgress = true });
        await using RunningWatch fromBeyond = new(client, "watched/", new() { FromRevision = beyond, WithProgress = true });
        await using RunningWatch fromStart = new(client, "watched/", new() { FromRevision = start });
        List<long> written = [start, await writer.PutAsync("watched/seen", "value")];
        await fromStart.UntilAsync(written[^1]);

        await cluster[follower].SignalAsync("STOP");

        // This exceeds the 16 MiB that a leader sends without an acknowledgment, so later entries cannot wait in the follower's socket.
        for (int i = 0; i < 18; i++) await writer.PutAsync("ballast"u8.ToArray(), new byte[1 << 20]);
        written.AddRange(await writer.PutManyAsync("watched/missed/", Missed));
        await cluster.UntilDroppedAsync(StoreCluster.OthersThan(follower), inside);
        await cluster[follower].SignalAsync("CONT");
        long snapshot = await cluster.ReceivedSnapshotAsync(follower);
        written.AddRange(await writer.PutManyAsync("watched/later/", 1000));

        Assert.InRange(snapshot, inside, beyond - 1);
        foreach ((RunningWatch watch, long from) in new[] { (fromStart, start), (fromInside, inside), (fromBeyond, beyond) })
        {
            await watch.UntilAsync(written.Max());
            Assert.Equal(written.Where(revision => revision >= from).Order(), watch.EventRevisions);
            Assert.All(watch.Batches, batch => Assert.True(batch.Revision >= from - 1, $"a watch from {from} was told of progress at {batch.Revision}"));
            output.WriteLine($"The watch from {from} had its {watch.EventRevisions.Length} events; the snapshot went up to {snapshot}.");
        }
    }

    /// <summary>Progress comes every 200 ms here, not every 10 s, so a second or two stand for ten idle minutes.</summary>
    [Fact]
    public async Task An_idle_watch_resumes_from_its_progress_across_a_compaction_and_a_restart()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3, "[raft.watch]\nheartbeat_interval_ms = 200");
        await using DEngineClient client = cluster.ClientOf(1, 2, 3);
        long start = await client.PutAsync("idle/key", "before");
        await using RunningWatch silent = new(client, "idle/", new() { FromRevision = start });
        await using RunningWatch reported = new(client, "idle/", new() { FromRevision = start, WithProgress = true });
        await silent.UntilAsync(start);
        long compacted = (await client.PutManyAsync("busy/", 100)).Max();

        // The silent watch did not ask for progress notifications, so its position cannot be seen. Its client has received some progress by the
        // time the other watch has reported several revisions.
        for (int beat = 0; beat < 5; beat++) await reported.UntilAsync(await client.PutAsync("busy/beat", "value"));
        Assert.Equal(compacted, await client.CompactAsync(compacted));
        long progress = reported.Revision;
        for (int node = 1; node <= 3; node++) await cluster[node].KillAsync();
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        long changed = await client.PutAsync("idle/key", "after");

        await using RunningWatch resumed = new(client, "idle/", new() { FromRevision = progress + 1 });
        await Task.WhenAll(silent.UntilAsync(changed), reported.UntilAsync(changed), resumed.UntilAsync(changed));
        Assert.Equal([start, changed], silent.EventRevisions);
        Assert.Equal([start, changed], reported.EventRevisions);
        Assert.Equal([changed], resumed.EventRevisions);

        // Without progress notifications, the watches would have resumed from their last event.
        await using RunningWatch fromLastEvent = new(client, "idle/", new() { FromRevision = start + 1 });
        await Assert.ThrowsAsync<RevisionCompactedException>(() => fromLastEvent.UntilAsync(changed));
    }
}
