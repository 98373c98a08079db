using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers how often the size of the log triggers a snapshot.</summary>
public sealed class SnapshotPacingTests
{
    private const int Entries = 200;
    private const int PayloadBytes = 1_000;
    private const long LogBytesMax = 50_000;

    private static readonly NodeId Leader = new(2);

    /// <summary>
    /// Uncommitted entries put the log over its limit. A snapshot could cover each entry once it is committed, but one snapshot per entry would
    /// write the entire state two hundred times.
    /// </summary>
    [Fact]
    public void Entries_that_are_not_committed_do_not_call_for_one_snapshot_after_another()
    {
        var saved = new Queue<LogPosition>();
        var world = new LoneNode { OnSnapshotRequest = request => saved.Enqueue(Take(request)) };
        Node follower = world.Start(voters: 3, start => start with
        {
            Options = start.Options with { Snapshots = new SnapshotPolicy { LogBytesMax = LogBytesMax, RetainedEntries = 0 } },
        });
        Entry[] entries = [.. Enumerable.Range(1, Entries).Select(index => new Entry(new LogPosition(1, index), EntryKind.Noop, default))];
        for (int i = 0; i < Entries; i++) entries[i] = new Entry(entries[i].Position, EntryKind.Command, new byte[PayloadBytes]);
        follower.Deliver(
            Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new AppendRequest(1, default, 0, 1, Entries), new(entries))), TimeSpan.Zero);
        follower.Pump(TimeSpan.Zero);
        world.Persist(follower, TimeSpan.Zero);
        Assert.Equal(Entries, follower.Raft.Log.LastIndex);

        int snapshots = 0;
        for (long commit = 1; commit <= Entries; commit++)
        {
            follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(1, commit, 1))), TimeSpan.Zero);
            follower.Pump(TimeSpan.Zero);
            while (saved.TryDequeue(out LogPosition last))
            {
                snapshots++;
                follower.OnSnapshot(new SnapshotResult.Saved(new SnapshotId(last, 1, 1)), TimeSpan.Zero);
                follower.Pump(TimeSpan.Zero);
            }

            world.Persist(follower, TimeSpan.Zero);
        }

        // There is one snapshot for each quarter of the limit, until the remaining log is below the limit.
        Assert.InRange(snapshots, 1, (int)(4 * Entries * PayloadBytes / LogBytesMax) + 1);
        Assert.True(follower.Raft.Log.Bytes <= LogBytesMax, $"the log holds {follower.Raft.Log.Bytes} bytes");
    }

    private static LogPosition Take(SnapshotRequest request)
    {
        SnapshotCapture capture = Assert.IsType<SaveRequest>(request).Capture;
        capture.Dispose();
        return capture.Last;
    }
}
