using DEngine.Core.EventLoop;
using DEngine.Core.Identity;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Tests.Disk;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>What the loop hands from its other threads to the node, and from the node to the host.</summary>
public sealed class LoopReportsTests
{
    private static readonly ScrubLimits Eager = new(BytesPerSecond: 1 << 30, TimeSpan.FromMilliseconds(1), PieceBytes: 4096);

    [Fact]
    public async Task The_counters_show_the_node_from_the_start_and_after_each_pass()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log, isStarted: false);
        LoopCounters counters = alone.Loop.Counters;
        Assert.Equal((1L, 0L, 1), (counters[NodeNumber.Voters], counters[NodeNumber.Learners], counters.Members.Members.Length));

        alone.Loop.Start();
        await alone.PutAsync("a", "1");
        await TestWait.UntilAsync(() => counters[NodeNumber.AppliedIndex] > 0 && counters.Role == Role.Leader);
        await alone.Loop.CallAsync((node, _) => node.IsStorageFull = true);
        var caller = new Caller();
        alone.Loop.TrySubmitCommand(caller, 1, EntryKind.Command, new byte[1]);
        await alone.PutAsync("b", "2");
        (ulong digest, long rejected, long applied) = await alone.Loop.CallAsync((node, _) => (node.Digest, node.RefusedWrites, node.AppliedIndex));
        Assert.Equal((digest, rejected, applied), (counters.Digest, counters.RefusedWrites, counters[NodeNumber.AppliedIndex]));
        Assert.True(rejected > 0);
        Assert.Equal((3L, DirectoryStatus.Member, RecoveryReason.None), (counters.Proposals, counters.Standing, counters.Recovery));
        Assert.True(alone.Loop.DiskSyncs > 0);
        await TestWait.UntilAsync(() => alone.SyncsReported == alone.Loop.DiskSyncs);
    }

    [Fact]
    public void Each_number_has_its_own_name_help_text_metric_and_position()
    {
        NodeNumber[] all = [.. NodeNumber.All];
        Assert.Equal(Enumerable.Range(0, all.Length), all.Select(number => number.Position));
        Assert.Equal(("log_bytes", "dengine_log_bytes", "By"), (NodeNumber.LogBytes.Name, NodeNumber.LogBytes.Metric, NodeNumber.LogBytes.Unit));
        Assert.Equal(("dengine_state_doubt_index", "Current term"), (NodeNumber.DoubtIndex.Metric, NodeNumber.Term.Help));
        Assert.Equal(all.Length, all.DistinctBy(number => number.Metric).Count());
    }

    [Fact]
    public async Task A_full_disk_and_its_recovery_are_reported()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        await alone.PutAsync("a", "1");
        log.IsFull = true;
        Task<OperationOutcome> held = alone.PutAsync("b", "2");
        await TestWait.UntilAsync(() => alone.Events.Contains(new LogSpaceChange(true)));
        Assert.True(await alone.Loop.CallAsync((node, _) => node.IsStorageFull));
        log.IsFull = false;
        await held;
        await TestWait.UntilAsync(() => alone.Events.Contains(new LogSpaceChange(false)));
        Assert.Equal([new LogSpaceChange(true), new LogSpaceChange(false)], alone.Events.OfType<LogSpaceChange>());
    }

    [Fact]
    public async Task A_device_with_little_free_space_triggers_a_snapshot()
    {
        using var log = new ScriptedLog { Free = 8 << 20 };
        await using var alone = new LoopAlone(log);
        await alone.PutAsync("a", "1");
        await TestWait.UntilAsync(() => alone.Events.OfType<SnapshotResult.Saved>().Any() && alone.Loop.Counters[NodeNumber.SnapshotIndex] > 0);
    }

    [Fact]
    public async Task Log_corruption_that_the_scrub_finds_is_reported_and_replaced_by_a_snapshot()
    {
        using var log = new ScriptedLog { Scrubbed = new ScrubStep(7, EndsPass: true, Damage: "for the test", DropThrough: 1) };
        await using var alone = new LoopAlone(log, new NodeLoopOptions { Scrub = Eager });
        await alone.PutAsync("a", "1");
        await TestWait.UntilAsync(() => alone.Loop.Counters[NodeNumber.SnapshotIndex] > 0);
        Assert.Contains(log.Scrubbed, alone.Scrubbed);

        // The snapshot is read again by its own thread.
        await TestWait.UntilAsync(() => alone.Scrubbed.Any(step => step is { Bytes: > 0, Damage: "" }));
    }

    [Fact]
    public async Task A_caller_that_got_a_response_is_flushed_once_after_the_pass()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        await alone.PutAsync("a", "1");
        await alone.Loop.CallAsync((node, _) => node.IsStorageFull = true);
        var caller = new Caller { Flusher = alone.Loop };
        Assert.Equal(PostResult.Accepted, alone.Loop.TrySubmitCommand(caller, 5, EntryKind.Command, new byte[1]));
        await TestWait.UntilAsync(() => caller.Received.Contains("flush"));
        await alone.ReadAsync(ReadConsistency.Linearizable);
        await alone.Loop.StopAsync();
        Assert.Equal(["command 5", "flush"], caller.Received.Select(received => string.Join(' ', received.Split(' ').Take(2))));
    }

    /// <summary>The first three requests arrive in the pass that fails, and the others while it is running.</summary>
    [Fact]
    public async Task Requests_that_had_not_reached_a_node_when_it_failed_are_reported_as_not_applied()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log, new NodeLoopOptions { PassItemsMax = 4 }, isStarted: false);
        var caller = new Caller { Flusher = alone.Loop };
        Task<int> failing = alone.Loop.CallAsync<int>((_, _) => throw new InvariantViolationException("for the test"));
        for (ulong id = 1; id <= 4; id++)
        {
            alone.Loop.TrySubmitCommand(caller, id, EntryKind.Command, new byte[1]);
            alone.Loop.TrySubmitOperation(caller, new CommandBuffer(1), TimeSpan.MaxValue);
            alone.Loop.TrySubmitRead(caller, ReadConsistency.Linearizable);
        }

        alone.Loop.Cancel(caller);
        alone.Loop.PostGreeting(new NodeId(2), default);
        Task<int> behind = alone.Loop.CallAsync((_, _) => 0);
        alone.Loop.Start();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => failing.WaitAsync(TestWait.Long));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => behind.WaitAsync(TestWait.Long));
        await alone.Loop.StopAsync().WaitAsync(TestWait.Long);

        IEnumerable<string> responses = Enumerable.Range(1, 4).SelectMany(id => new[] { $"command {id} NoLeader", "operation NoLeader", "read Stopping" });
        Assert.Equal([.. responses, .. Enumerable.Repeat("flush", 4)], caller.Received);
        Assert.Contains("for the test (n1, ", (await NodeWatch.TakeAsync(alone.Fatal)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_loop_that_has_ended_accepts_no_work_and_admits_no_lease_reads(bool hasFailed)
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        await alone.PutAsync("a", "1");
        await TestWait.UntilAsync(() => alone.Loop.TryGet(alone.Store, ReadConsistency.Lease, "a"u8, out var record) && record is not null);
        if (hasFailed)
        {
            log.FailsSync = true;
            await alone.PutAsync("b", "2");
            Assert.IsType<IOException>(await NodeWatch.TakeAsync(alone.Fatal));
        }
        else
        {
            await alone.Loop.StopAsync();
            Assert.Equal("stop", log.Calls[^1]);
        }

        var caller = new Caller();
        Assert.False(alone.Loop.Admits(ReadConsistency.Lease));
        Assert.Equal(PostResult.Closed, alone.Loop.TrySubmitCommand(caller, 1, EntryKind.Command, new byte[1]));
        Assert.Equal(PostResult.Closed, alone.Loop.TrySubmitRead(caller, ReadConsistency.Eventual));
        Assert.Equal(PostResult.Closed, alone.Loop.TryPostFrames(new NodeId(2), default, [], 0));

        // More calls than may wait concurrently, so each must release its slot.
        for (int call = 0; call < 100; call++)
            await Assert.ThrowsAsync<ObjectDisposedException>(() => alone.Loop.CallAsync((_, _) => 0).WaitAsync(TestWait.Long));
    }
}
