using DEngine.Core.EventLoop;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.Nodes.Scripted;
using DEngine.Core.Tests.Snapshots.Work;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Snapshots;

/// <summary>
/// The snapshot thread pauses between steps to limit its load on the node. The log stays in memory until a snapshot is complete, so a save
/// does not pause while the log grows quickly.
/// </summary>
public sealed class SnapshotPaceTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(100, false)]
    public void A_save_rests_between_its_steps_unless_the_log_is_outgrowing_it(int entriesMeanwhile, bool rests)
    {
        var node = new ScriptedNode(DefaultOptions with { Snapshots = new SnapshotPolicy { LogBytesMax = 4_000 } });
        node.Follow(2, term: 1);
        node.Apply();
        Assert.True(node.Node.SaveSnapshot());
        node.Apply(entriesMeanwhile);

        using var files = new ScriptedSnapshotStorage();
        var thread = new SlowThread([.. node.Requests]);
        new SnapshotLoop(new SnapshotWork(files, 2, node.Node.BeginRestore), thread).Run();
        Assert.IsType<SnapshotResult.Saved>(thread.Result);
        Assert.Equal(rests, thread.HasRested);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_transfer_rests_only_while_the_node_applies_entries(bool hasWriters)
    {
        using var files = new ScriptedSnapshotStorage();
        var read = new SnapshotRequest.Read(new NodeId(2), 1, new SnapshotId(new LogPosition(1, 9), 100, 0), 0, 10);
        var thread = new SlowThread([read]) { AppliedIndex = hasWriters ? 1 : 0 };
        new SnapshotLoop(new SnapshotWork(files, 2, new ScriptedNode(DefaultOptions).Node.BeginRestore), thread).Run();
        Assert.IsType<SnapshotResult.BytesRead>(thread.Result);
        Assert.Equal(hasWriters, thread.HasRested);
    }

    /// <summary>Each step takes a second.</summary>
    private sealed class SlowThread(List<SnapshotRequest> requests) : ISnapshotLoopHost
    {
        private int _seconds;

        public TimeSpan Now => TimeSpan.FromSeconds(_seconds++);

        public long AppliedIndex { get; init; }

        public SnapshotResult? Result { get; private set; }

        public bool HasRested { get; private set; }

        public List<SnapshotRequest> Take(Func<TimeSpan> timeToWait, out bool isStopping)
        {
            isStopping = Result is not null;
            return _seconds == 0 ? requests : [];
        }

        public void Rest(TimeSpan time) => HasRested = true;

        public void OnResult(SnapshotResult result) => Result = result;

        public void OnScrubbed(ScrubStep step)
        {
        }
    }
}
