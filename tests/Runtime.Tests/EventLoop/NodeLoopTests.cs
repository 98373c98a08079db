using DEngine.Core.EventLoop;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Tests.Disk;
using DEngine.Storage;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Runtime.Tests.EventLoop;

public sealed class NodeLoopTests
{
    [Fact]
    public async Task A_single_node_elects_itself_and_serves_operations_and_reads()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        Assert.Equal(ReadStatus.Ready, await alone.ReadAsync(ReadConsistency.Linearizable));
        Assert.True(alone.Store.View().TryGet("a"u8, out KeyValueRecord? record));
        Assert.True(record.Value.Span.SequenceEqual("1"u8));
        Assert.True(alone.Loop.Admits(ReadConsistency.Lease));
    }

    [Fact]
    public async Task Cancelled_calls_do_not_pile_up_while_the_loop_hangs()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        using var resume = new ManualResetEventSlim();
        using var giveUp = new CancellationTokenSource();
        Task hanging = alone.Loop.CallAsync((_, _) => resume.Wait(TestWait.Long));
        int ran = 0;
        Task calls = Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => alone.Loop.CallAsync((_, _) => ++ran, giveUp.Token)));
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls);
        resume.Set();
        await hanging;
        Assert.InRange(await alone.Loop.CallAsync((_, _) => ran), 1, 64);
    }

    [Fact]
    public async Task Many_concurrent_operations_are_all_applied()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        OperationOutcome[] outcomes = await Task.WhenAll(Enumerable.Range(0, 5000).Select(i => alone.PutAsync($"key{i}", "value")));
        Assert.All(outcomes, outcome => Assert.Equal(OperationOutcome.Applied, outcome));
        Assert.Equal(5000, alone.Store.View().Count);
    }

    [Fact]
    public async Task A_failed_disk_is_fatal_and_waiting_callers_get_an_unknown_outcome()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        log.FailsSync = true;
        Assert.Equal(OperationOutcome.Unknown, await alone.PutAsync("b", "2"));
        Assert.IsType<IOException>(await NodeWatch.TakeAsync(alone.Fatal));
        Assert.Equal(PostResult.Closed, alone.Loop.TrySubmitRead(new ReadWaiter(), ReadConsistency.Linearizable));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => alone.Loop.CallAsync((_, _) => 1));
        Assert.False(alone.Loop.Admits(ReadConsistency.Lease));
    }

    [Fact]
    public async Task A_stop_ends_while_the_disk_hangs_and_acknowledges_nothing_more()
    {
        TimeSpan soon = TimeSpan.FromMilliseconds(50);
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log, new NodeLoopOptions { StopDrain = soon, DiskDrain = soon, ThreadsEnd = soon });
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        log.Hang();
        Task<OperationOutcome> waiting = alone.PutAsync("b", "2");
        await alone.Loop.StopAsync().WaitAsync(TestWait.Long);
        Assert.Equal(OperationOutcome.Unknown, await waiting);
        Assert.False(alone.Loop.StorageReleased.IsCompleted);

        log.Continue();
        await alone.Loop.StorageReleased.WaitAsync(TestWait.Long);
        Assert.Equal(1, alone.Store.View().Count);
    }

    [Fact]
    public async Task With_a_full_disk_writes_are_rejected_and_reads_continue()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        log.IsFull = true;

        // The write that finds the disk full waits for free space. Later writes are rejected.
        Task<OperationOutcome> first = alone.PutAsync("b", "2");
        await TestWait.UntilAsync(() => alone.Loop.CallAsync((node, _) => node.IsStorageFull).Result);
        Assert.Equal(OperationOutcome.StorageFull, await alone.PutAsync("c", "3"));
        Assert.Equal(ReadStatus.Ready, await alone.ReadAsync(ReadConsistency.Lease));

        log.IsFull = false;
        Assert.Equal(OperationOutcome.Applied, await first.WaitAsync(TestWait.Long));
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("c", "3"));
    }

    [Fact]
    public async Task A_broken_invariant_is_fatal()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        Task broken = alone.Loop.CallAsync<int>((_, _) =>
        {
            Invariant.Broken("for the test");
            return 0;
        });
        await Assert.ThrowsAsync<ObjectDisposedException>(() => broken.WaitAsync(TestWait.Long));
        Assert.IsType<InvariantViolationException>(await NodeWatch.TakeAsync(alone.Fatal));
    }

    /// <summary>One pass takes several requests together. The first breaks the node, and no later caller may wait forever.</summary>
    [Fact]
    public async Task Callers_queued_after_the_request_that_ends_the_loop_get_a_response()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        using var allAreThere = new ManualResetEventSlim();
        Task<bool> holding = alone.Loop.CallAsync((_, _) => allAreThere.Wait(TestWait.Long));
        Task<int> breaking = alone.Loop.CallAsync<int>((_, _) => throw new InvalidOperationException("for the test"));
        Task<OperationOutcome> write = alone.PutAsync("b", "2");
        Task<ReadStatus> read = alone.ReadAsync(ReadConsistency.Linearizable);
        Task<int> call = alone.Loop.CallAsync((_, _) => 1);
        allAreThere.Set();
        Assert.True(await holding);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => breaking.WaitAsync(TestWait.Long));
        Assert.Equal(OperationOutcome.NoLeader, await write);
        Assert.Equal(ReadStatus.Stopping, await read);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => call.WaitAsync(TestWait.Long));
        Assert.IsType<InvalidOperationException>(await NodeWatch.TakeAsync(alone.Fatal));
    }

    [Fact]
    public async Task After_a_stop_every_accepted_operation_has_a_response()
    {
        var alone = new LoopAlone(new MemoryLog());
        await alone.PutAsync("a", "1");
        Task<OperationOutcome>[] pending = [.. Enumerable.Range(0, 1000).Select(i => alone.PutAsync($"key{i}", "value"))];
        await alone.DisposeAsync();
        OperationOutcome[] outcomes = await Task.WhenAll(pending).WaitAsync(TestWait.Long);
        Assert.All(outcomes, outcome => Assert.Contains(outcome, new[] { OperationOutcome.Applied, OperationOutcome.Unknown, OperationOutcome.NoLeader }));
        Assert.True(alone.Store.View().Count >= outcomes.Count(outcome => outcome == OperationOutcome.Applied));
    }

    [Fact]
    public async Task A_node_with_a_full_disk_stops_cleanly()
    {
        using var disk = new SimulatedDisk();
        var options = new WriteAheadLogOptions { SegmentBytes = 128 << 10, ZeroAheadBytes = 4096 };
        using var log = new WriteAheadLog(disk, options);
        var alone = new LoopAlone(log);
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        disk.CapacityBytes = disk.UsedBytes;
        string value = new('v', 64 << 10);
        var pending = new List<Task<OperationOutcome>>();
        for (int i = 0; i < 5; i++)
        {
            pending.Add(alone.PutAsync($"key{i}", value));
            await Task.Delay(5);
        }

        await TestWait.UntilAsync(() => alone.Loop.CallAsync((node, _) => node.IsStorageFull).Result);
        await alone.DisposeAsync();
        await Task.WhenAll(pending).WaitAsync(TestWait.Long);
        log.Dispose();
        using var again = new WriteAheadLog(disk.Copy(), options);
        var found = new List<long>();
        LogRecovery recovery = again.Open(entry => found.Add(entry.Index));
        Assert.Equal(("", 0), (recovery.Damage, recovery.TornBytes));
        Assert.Equal(Enumerable.Range(1, found.Count).Select(index => (long)index), found);
    }
}
